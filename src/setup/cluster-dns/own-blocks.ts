/** Recognises, writes, updates and removes Causeway's server blocks in a Corefile. */
import { readDeployFile } from "../deploy-files.ts";
import { argumentsOf, contentOf, named, nameOf, parseCorefile, type Statement } from "./corefile.ts";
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

/** Sets the zones, the port and the addresses of a block. The administrator's other changes stay. */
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
  return [...edits, insertBefore(text, forward, added), ...updateCache(statement, wanted.template)];
}

export function removeBlock(block: ServerBlock): Edit {
  return remove(textOf(block.file), markedSpan(block) ?? block.statement);
}

/** Replaces unedited options of `cache` by those for this version of CoreDNS. */
function updateCache({ body }: Statement, template: Template): readonly Edit[] {
  const cacheOf = (name: Template) => named(parseCorefile(readTemplate(name))[0]!.body, "cache")[0]!;
  const wanted = cacheOf(template);
  const isOutdated = (cache: Statement) =>
    contentOf(cache) !== contentOf(wanted) &&
    COREDNS_TEMPLATES.some((other) => contentOf(cacheOf(other)) === contentOf(cache));
  const text = readTemplate(template).slice(wanted.start, wanted.end);
  return named(body, "cache")
    .filter(isOutdated)
    .map(({ start, end }) => ({ start, end, text }));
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

/** All blocks of deploy/dns have had these two options since the first release. */
function hasOwnOptions(block: ServerBlock): boolean {
  const options = forwardOf(block)?.body ?? [];
  return named(options, "force_tcp").length > 0 && named(options, "expire")[0]?.words[1]?.text === "9s";
}

/** Returns the block with its marker comments, if it has both. */
function markedSpan({ file, statement: { start, end } }: ServerBlock): Omit<Edit, "text"> | undefined {
  const text = textOf(file);
  const before = text.slice(0, start).trimEnd();
  const after = text.slice(end).trimStart();
  if (!before.endsWith(BEGIN) || !after.startsWith(END)) return undefined;
  return { start: before.length - BEGIN.length, end: text.length - after.length + END.length };
}
