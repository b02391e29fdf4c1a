import { posix } from "node:path";
import { isAddressRange } from "../../model/network/ranges.ts";
import { isInZone, reverseZonesOf } from "../../model/network/reverse-zones.ts";
import type { ConfigMap } from "../object-types.ts";
import {
  argumentsOf,
  CorefileError,
  named,
  nameOf,
  parseCorefile,
  parseDirectives,
  type Statement,
} from "./corefile.ts";

/** A key of a ConfigMap. */
export interface ConfigFile {
  readonly configMap: ConfigMap;
  readonly key: string;
}

/** A ConfigMap as the server's container sees it. A ConfigMap that does not exist has no `resourceVersion`. */
export interface Mount {
  readonly folder: string;
  readonly configMap: ConfigMap;
  /** The keys by their file names. If absent, each key is a file. */
  readonly keys?: ReadonlyMap<string, string>;
}

/** Where CoreDNS finds its configuration. */
export interface ConfigSource {
  readonly path: string;
  readonly mounts: readonly Mount[];
  /** The port of a server block that names none. */
  readonly defaultPort: string;
}

export interface Directive extends Statement {
  /** As it is written. */
  readonly source: string;
  /** For `hosts`, the text of its file, if that comes from a ConfigMap. */
  readonly hostsFile?: string;
}

export interface ServerBlock {
  readonly file: ConfigFile;
  readonly statement: Statement;
  /** The addresses for plain DNS. A zone is in lower case and has no final dot. */
  readonly addresses: readonly { readonly zone: string; readonly port: string }[];
  /** With the content of imported snippets and files. */
  readonly directives: readonly Directive[];
}

export interface Configuration {
  readonly blocks: readonly ServerBlock[];
  /** A file of its own for Causeway, if the Corefile imports server blocks from a ConfigMap. It may not exist yet. */
  readonly importedFile: ConfigFile | undefined;
  /** A file in another ConfigMap from which the Corefile imports server blocks. Providers offer one for the user's zones. */
  readonly userFile: ConfigFile | undefined;
}

/** Maps each forwarded zone to the addresses of its servers. The default port is omitted. */
export type Forwarded = ReadonlyMap<string, readonly string[]>;

export const IMPORTED_KEY = "causeway.server";
/** Ends imports that form a cycle. */
const MAX_IMPORTS = 1_000;

export function textOf({ configMap, key }: ConfigFile): string {
  return configMap.data?.[key] ?? "";
}

/** @param pattern an absolute path, which may contain wildcards */
export function findFiles(mounts: readonly Mount[], pattern: string): readonly ConfigFile[] {
  return mounts.flatMap(({ folder, configMap, keys }) =>
    [...(keys ?? Object.keys(configMap.data ?? {}).map((key) => [key, key] as const))]
      .filter(([name]) => posix.matchesGlob(posix.join(folder, name), pattern))
      .map(([, key]) => ({ configMap, key })),
  );
}

/** Returns the key that the container would see at this path. */
function fileAt({ folder, configMap, keys }: Mount, path: string): ConfigFile | undefined {
  const name = posix.relative(folder, path);
  const key = keys === undefined ? /^\w[-\w.]*$/.exec(name)?.[0] : keys.get(name);
  return key === undefined ? undefined : { configMap, key };
}

/** Reads all server blocks as CoreDNS does, following imports. @throws CorefileError */
export function readConfiguration(source: ConfigSource): Configuration {
  const reader = new Reader(source);
  const blocks = findFiles(source.mounts, source.path).flatMap((file) => reader.readBlocks(file));
  return { blocks, importedFile: reader.importedFile, userFile: reader.userFile };
}

/** Returns the zones that an address of a server block or an argument of a plugin stands for. */
export function zonesOf(host: string): readonly string[] {
  return isAddressRange(host) ? reverseZonesOf([host]) : [host.toLowerCase().replace(/\.$/, "")];
}

/** Returns the block that receives the queries for a zone: the one with the longest matching zone. */
export function findServingBlock(
  blocks: readonly ServerBlock[],
  zone: string,
  port: string,
): ServerBlock | undefined {
  return blocks
    .flatMap((block) => block.addresses.map((address) => ({ block, ...address })))
    .filter((each) => each.port === port && isInZone(zone, each.zone))
    .toSorted((a, b) => b.zone.length - a.zone.length)[0]?.block;
}

/** Returns the servers to which a block forwards a zone. The first matching `forward` decides. */
export function upstreamsOf(
  block: Pick<ServerBlock, "directives"> | undefined,
  zone: string,
): readonly string[] {
  const covers = (zones: readonly string[]) => zones.some((each) => isInZone(zone, each));
  const forward = named(block?.directives ?? [], "forward").find(
    (each) => covers(zonesOf(argumentsOf(each)[0] ?? "").slice(0, 1)) && !covers(exceptionsOf(each)),
  );
  return forward ? argumentsOf(forward).slice(1).map(hostOfUpstream) : [];
}

/** Returns the zones that a `forward` leaves to the next one. */
export function exceptionsOf(forward: Statement): readonly string[] {
  return named(forward.body, "except").flatMap(argumentsOf).flatMap(zonesOf);
}

/** Removes the default scheme and port. */
export function hostOfUpstream(upstream: string): string {
  return upstream.replace(/^dns:\/\//, "").replace(/^(?:\[(.*)\]|([\d.]+)):53$/, "$1$2");
}

class Reader {
  readonly #source: ConfigSource;
  readonly #snippets = new Map<string, { readonly text: string; readonly body: readonly Statement[] }>();
  readonly #serverPatterns: string[] = [];
  readonly #directivePatterns: string[] = [];
  #importCount = 0;

  constructor(source: ConfigSource) {
    this.#source = source;
  }

  /** A file that is also imported inside a server block cannot contain a server block. */
  get importedFile(): ConfigFile | undefined {
    const mount = this.#source.mounts.find(({ folder, keys }) => {
      const matches = (pattern: string) => posix.matchesGlob(posix.join(folder, IMPORTED_KEY), pattern);
      return (
        keys === undefined && this.#serverPatterns.some(matches) && !this.#directivePatterns.some(matches)
      );
    });
    return mount && { configMap: mount.configMap, key: IMPORTED_KEY };
  }

  /** The file need not exist yet. */
  get userFile(): ConfigFile | undefined {
    const { mounts, path } = this.#source;
    const mainName = findFiles(mounts, path)[0]?.configMap.metadata.name;
    const others = mounts.filter(({ configMap }) => configMap.metadata.name !== mainName);
    return this.#serverPatterns
      .map((pattern) => pattern.replace("*", "causeway"))
      .filter((file) => !this.#directivePatterns.some((pattern) => posix.matchesGlob(file, pattern)))
      .flatMap((file) => others.flatMap((mount) => fileAt(mount, file) ?? []))[0];
  }

  readBlocks(file: ConfigFile): readonly ServerBlock[] {
    const text = textOf(file);
    return parseCorefile(text).flatMap((statement): readonly ServerBlock[] => {
      const snippet = /^\((.*)\)$/.exec(nameOf(statement))?.[1];
      if (snippet !== undefined) {
        this.#snippets.set(snippet, { text, body: statement.body });
        return [];
      }
      if (nameOf(statement) === "import")
        return this.#import(statement, this.#serverPatterns).flatMap((each) => this.readBlocks(each));
      const addresses = statement.words.flatMap((word) => this.#parseAddress(word.text));
      return [{ file, statement, addresses, directives: this.#expand(text, statement.body) }];
    });
  }

  #expand(text: string, statements: readonly Statement[]): readonly Directive[] {
    return statements.flatMap((statement) => {
      const directive = { ...statement, source: text.slice(statement.start, statement.end) };
      if (nameOf(statement) === "hosts") {
        const files = findFiles(this.#source.mounts, argumentsOf(statement)[0] ?? "");
        return [{ ...directive, hostsFile: files.map(textOf).join("\n") }];
      }
      if (nameOf(statement) !== "import") return [directive];
      const files = this.#import(statement, this.#directivePatterns).map(textOf);
      const snippet = this.#snippets.get(argumentsOf(statement)[0] ?? "");
      if (snippet !== undefined) return this.#expand(snippet.text, snippet.body);
      return files.flatMap((each) => this.#expand(each, parseDirectives(each)));
    });
  }

  #import(statement: Statement, patterns: string[]): readonly ConfigFile[] {
    this.#importCount += 1;
    if (this.#importCount > MAX_IMPORTS) throw new CorefileError(`more than ${MAX_IMPORTS} imports`);
    const pattern = posix.resolve(posix.dirname(this.#source.path), argumentsOf(statement)[0] ?? "");
    patterns.push(pattern);
    return findFiles(this.#source.mounts, pattern);
  }

  #parseAddress(word: string): ServerBlock["addresses"] {
    const [, scheme = "dns", host = "", port = this.#source.defaultPort] =
      /^(?:(\w+):\/\/)?(.*?)(?::(\d+|\{[$%].*\}))?,?$/s.exec(word) ?? [];
    return scheme === "dns" ? zonesOf(host).map((zone) => ({ zone, port })) : [];
  }
}
