/** Recognises, writes, updates and removes Causeway's server blocks in a Corefile. */
import { readDeployFile } from "../deploy-files.ts";
import {
  argumentsOf,
  contentOf,
  named,
  nameOf,
  parseCorefile,
  type Statement,
  type Word,
} from "./corefile.ts";
import { type Directive, hostOfUpstream, IMPORTED_KEY, type ServerBlock, textOf } from "./server-blocks.ts";
import { append, type Edit, insertBefore, remove } from "./text-edits.ts";

/** A file of deploy/dns. */
export type Template = "coredns" | "coredns-1.14.4" | "node-local-dns";

export interface WantedBlock {
  readonly template: Template;
  readonly zones: readonly string[];
  readonly port: string;
  /** The `bind` directives of the server's main block. A block with other addresses gets none of its queries. */
  readonly binds: readonly Directive[];
  /** The ClusterIP of Service causeway-dns. */
  readonly address: string;
}

const BEGIN = "# BEGIN causeway";
const END = "# END causeway";
const INDENT = "    ";
const COREDNS_TEMPLATES: readonly Template[] = ["coredns", "coredns-1.14.4"];
const TRANSPORTS: readonly string[] = ["force_tcp", "prefer_udp"];

/**
 * Finds Causeway's blocks, also after a tool has removed the comments. A block with Causeway's options for another zone and
 * another server is a copy that the administrator made, and is not included.
 * @param zones the daemon's zones
 * @param address the daemon's present address, if it is known
 */
export function findOwnBlocks(
  all: readonly ServerBlock[],
  zones: readonly string[],
  address: string | undefined,
): readonly ServerBlock[] {
  const hasZone = ({ addresses }: ServerBlock) => addresses.some(({ zone }) => zones.includes(zone));
  const hasAddress = (block: ServerBlock) =>
    address !== undefined && upstreamOf(forwardOf(block)) === address;
  const isForDaemon = (block: ServerBlock) =>
    (block.file.key === IMPORTED_KEY && (hasZone(block) || hasAddress(block))) ||
    (markedSpan(block) !== undefined && forwardOf(block) !== undefined) ||
    (hasOwnOptions(block) && hasZone(block));
  const addresses = new Set([
    address,
    ...all.filter(isForDaemon).map((block) => upstreamOf(forwardOf(block))),
  ]);
  addresses.delete(undefined);
  return all.filter(
    (block) => isForDaemon(block) || (hasOwnOptions(block) && addresses.has(upstreamOf(forwardOf(block)))),
  );
}

/** Returns the lines of a new block. */
export function blockLines({ template, zones, port, binds, address }: WantedBlock): readonly string[] {
  const [, ...body] = readTemplate(template).replace("CAUSEWAY_DNS_IP", address).trimEnd().split("\n");
  return [
    `${addressesText(zones, port)} {`,
    ...binds.flatMap(({ source }) => `${INDENT}${source}`.split(/\r?\n/)),
    ...body.filter((line) => !line.trimStart().startsWith("bind ")),
  ];
}

/** Adds a block to a file. A block without braces must stay the last one. */
export function addBlock(text: string, wanted: WantedBlock, hasMarkers: boolean): Edit {
  const lines = hasMarkers ? [BEGIN, ...blockLines(wanted), END] : blockLines(wanted);
  const last = parseCorefile(text).at(-1);
  const isOpen = last !== undefined && !last.hasBraces && nameOf(last) !== "import";
  return isOpen ? insertBefore(text, last, lines) : append(text, lines);
}

/**
 * Whether cached names fail while the daemon drops packets. With `verify` and no duration, a cached answer waits for `forward`, and
 * with `force_tcp` that waits up to 30 s for a connection. `prefer_udp` beside `force_tcp` has no effect, and is the administrator's edit.
 */
export function isOutdated(block: ServerBlock): boolean {
  const cacheOptions = named(block.statement.body, "cache").flatMap(({ body }) => body);
  const hasNoLimit = named(cacheOptions, "serve_stale").some((each) => argumentsOf(each).at(-1) === "verify");
  return hasNoLimit && transportOf(forwardOf(block))?.text === "force_tcp";
}

/** Sets the zones, the port and the addresses of a block, and replaces outdated options. The administrator's other changes stay. */
export function updateBlock(block: ServerBlock, wanted: WantedBlock): readonly Edit[] {
  const text = textOf(block.file);
  const { statement, directives } = block;
  const forward = forwardOf(block);
  const [, , upstream] = forward?.words ?? [];
  if (forward === undefined || upstream === undefined)
    return [{ start: statement.start, end: statement.end, text: blockLines(wanted).join("\n") }];
  const edits: Edit[] = [];
  const addresses = addressesText(wanted.zones, wanted.port);
  const present = block.addresses.map(({ zone, port }) => `${zone}:${port}`);
  if (present.toSorted().join() !== addresses.split(" ").toSorted().join())
    edits.push({ start: statement.start, end: statement.words.at(-1)!.end, text: addresses });
  if (!argumentsOf(forward).map(hostOfUpstream).includes(wanted.address))
    edits.push({ ...upstream, text: wanted.address });
  const added = named(directives, "loadbalance").length === 0 ? ["loadbalance"] : [];
  if (named(directives, "bind").map(contentOf).join() !== wanted.binds.map(contentOf).join()) {
    edits.push(...named(statement.body, "bind").map((bind) => remove(text, bind)));
    added.push(...wanted.binds.map(({ source }) => source));
  }
  return [...edits, insertBefore(text, forward, added), ...updateOptions(block, wanted.template)];
}

export function removeBlock(block: ServerBlock): Edit {
  return remove(textOf(block.file), markedSpan(block) ?? block.statement);
}

/** The transport belongs to the options of `cache`, so it changes with them. */
function updateOptions(block: ServerBlock, template: Template): readonly Edit[] {
  const edits = updateCache(block.statement, template);
  const transport = transportOf(forwardOf(block));
  if (transport === undefined) return edits;
  if (edits.length > 0)
    return [...edits, { ...transport, text: transportOf(directiveOf(template, "forward"))!.text }];
  return isOutdated(block) ? [{ ...transport, text: "prefer_udp" }] : [];
}

/** In an unedited `cache`, replaces the options that differ for this version of CoreDNS. Comments and layout stay. */
function updateCache({ body }: Statement, template: Template): readonly Edit[] {
  const wanted = directiveOf(template, "cache").body;
  const isUnedited = (cache: Statement) =>
    COREDNS_TEMPLATES.some((each) => contentOf(directiveOf(each, "cache")) === contentOf(cache));
  return named(body, "cache")
    .filter(isUnedited)
    .flatMap((cache) => cache.body)
    .flatMap((option) => {
      const [replacement] = named(wanted, nameOf(option));
      if (contentOf(option) === contentOf(replacement!)) return [];
      const text = readTemplate(template).slice(replacement!.start, replacement!.end);
      return { start: option.start, end: option.end, text };
    });
}

function directiveOf(template: Template, name: string): Statement {
  return named(parseCorefile(readTemplate(template))[0]!.body, name)[0]!;
}

function readTemplate(name: Template): string {
  return readDeployFile(`dns/${name}.Corefile`).replaceAll(/^ *#.*\n/gm, "");
}

function addressesText(zones: readonly string[], port: string): string {
  return zones.map((zone) => `${zone}:${port}`).join(" ");
}

function forwardOf({ statement }: ServerBlock): Statement | undefined {
  return named(statement.body, "forward")[0];
}

function upstreamOf(forward: Statement | undefined): string | undefined {
  const upstream = forward?.words[2]?.text;
  return upstream && hostOfUpstream(upstream);
}

function transportsOf(forward: Statement | undefined): readonly Statement[] {
  return (forward?.body ?? []).filter((option) => TRANSPORTS.includes(nameOf(option)));
}

/** @returns undefined unless `forward` has exactly one such option */
function transportOf(forward: Statement | undefined): Word | undefined {
  const all = transportsOf(forward);
  return all.length === 1 ? all[0]!.words[0] : undefined;
}

/** All blocks of deploy/dns have had a transport and this `expire` since the first release. */
function hasOwnOptions(block: ServerBlock): boolean {
  const forward = forwardOf(block);
  return transportsOf(forward).length > 0 && named(forward?.body ?? [], "expire")[0]?.words[1]?.text === "9s";
}

/** Returns the block with its marker comments, if it has both. */
function markedSpan({ file, statement: { start, end } }: ServerBlock): Omit<Edit, "text"> | undefined {
  const text = textOf(file);
  const before = text.slice(0, start).trimEnd();
  const after = text.slice(end).trimStart();
  if (!before.endsWith(BEGIN) || !after.startsWith(END)) return undefined;
  return { start: before.length - BEGIN.length, end: text.length - after.length + END.length };
}
