import { isReverseZone, reverseZonesOf } from "../../model/network/reverse-zones.ts";
import { argumentsOf, named } from "./corefile.ts";
import {
  type DnsChange,
  type DnsPlan,
  isWholeZone,
  MANUAL,
  NOTHING_TO_DO,
  separateReverseZones,
  type Wanted,
} from "./dns-plan.ts";
import { type CoreDns, SYSTEM_NAMESPACE } from "./find-servers.ts";
import {
  addBlock,
  findOwnBlocks,
  isOutdated,
  removeBlock,
  type Template,
  updateBlock,
  type WantedBlock,
} from "./own-blocks.ts";
import {
  instructionInsteadOf,
  isGardener,
  platformRequirements,
  revertWarnings,
  showConfigMap,
  showSource,
} from "./platforms.ts";
import {
  type ConfigFile,
  type Configuration,
  findServingBlock,
  IMPORTED_KEY,
  readConfiguration,
  type ServerBlock,
  textOf,
  upstreamsOf,
} from "./server-blocks.ts";
import { applyEdits, type Edit } from "./text-edits.ts";
import { claimInstruction, findClaims, findOverrides } from "./zone-claims.ts";

interface FileEdit extends Edit {
  readonly file: ConfigFile;
}

/** The server block that answers the cluster's own names, and the port at which pods reach it. */
export interface Listener {
  readonly main: ServerBlock;
  readonly port: string;
}

const OLDEST_VERSION = "1.9.4";

/** @throws CorefileError */
export function planCoreDns(server: CoreDns, wanted: Wanted, isKubespray: boolean): DnsPlan {
  const configuration = readConfiguration(server);
  const recognised = findOwnBlocks(configuration.blocks, wanted.zones, wanted.address);
  const others = configuration.blocks.filter((block) => !recognised.includes(block));
  const listener = findListener(others, server.port);
  const allZones = [...wanted.zones, ...reverseZonesOf(wanted.reverseRanges)];
  if (listener === undefined)
    return {
      ...NOTHING_TO_DO,
      missingZones: allZones,
      instructions: [`The Corefile has no server block for plain DNS: ${MANUAL}`],
    };
  const { main, port } = listener;
  const own = recognised.filter((block) => !isForOtherPort(block, others, port));
  const servingBlock = (blocks: readonly ServerBlock[], zone: string) =>
    findServingBlock(listeningWith(main, blocks), zone, port);
  const isForwarded = (blocks: readonly ServerBlock[], zone: string) =>
    forwardsTo(servingBlock(blocks, zone), zone, wanted.address);
  // CoreDNS does not start with a second block for a zone and port.
  const hasOtherBlock = (zone: string) =>
    others.some(({ addresses }) => addresses.some((each) => each.port === port && each.zone === zone));
  const destination = { zones: wanted.zones, servers: [wanted.address] };
  // A zone that Causeway's block has already stays there.
  const allClaims = wanted.zones
    .filter((zone) => !own.some(({ addresses }) => addresses.some((each) => each.zone === zone)))
    .filter((zone) => !hasOtherBlock(zone))
    .flatMap((zone) => findClaims(servingBlock(others, zone), zone, destination));
  const isClaimed = (zone: string) => allClaims.some((claim) => claim.zone === zone);
  // If the block forwards the rest of the zone, a claim to some names is only an override.
  const claims = allClaims.filter((claim) => isWholeZone(claim) || !isForwarded(others, claim.zone));
  const isBlocked = (zone: string) => hasOtherBlock(zone) && !isForwarded(others, zone);
  const divertedZones = wanted.zones.filter(
    (zone) => isBlocked(zone) || claims.some((claim) => claim.zone === zone),
  );
  const missingZones = allZones.filter(
    (zone) => divertedZones.includes(zone) || !isForwarded(configuration.blocks, zone),
  );
  // A tag with another major version is a vendor's own number.
  const version = /:v?(1\.\d+\.\d+)/.exec(server.image)?.[1] ?? OLDEST_VERSION;
  if (isBefore(version, OLDEST_VERSION)) {
    const tooOld = `CoreDNS ${version} is too old: update it to ${OLDEST_VERSION} or newer, and repeat the command`;
    return { ...NOTHING_TO_DO, missingZones, instructions: missingZones.length > 0 ? [tooOld] : [] };
  }

  const target = own[0]?.file ?? configuration.importedFile ?? main.file;
  const separate = separateReverseZones(wanted);
  const zones = [...wanted.zones, ...separate.zones].filter(
    (zone) => !hasOtherBlock(zone) && !isClaimed(zone) && (own.length > 0 || missingZones.includes(zone)),
  );
  // Gardener may copy the block into its node cache, which has an older CoreDNS and can be turned on at any time.
  const template = templateFor(isGardener(main.file.configMap) ? OLDEST_VERSION : version);
  const block = { template, zones, port, binds: named(main.directives, "bind"), address: wanted.address };
  const changes = toChanges(editBlocks(own, block, target));
  const conflicts = [...wanted.zones, ...separate.zones]
    .filter(isBlocked)
    .map(
      (zone) =>
        `CoreDNS has another server block for ${zone}. Make it forward to ${wanted.address}: ${MANUAL}`,
    );
  const instead = changes.flatMap((change) => instructionInsteadOf(change, block, wanted.isForced) ?? []);
  const isChanged = instead.length === 0;
  const plan = {
    ...NOTHING_TO_DO,
    missingZones,
    changes,
    instructions: [...conflicts, ...claims.map(claimInstruction), ...separate.instructions],
    divertedZones,
    partlyServedZones: divertedZones.filter(
      (zone) => isClaimed(zone) && !claims.some((claim) => claim.zone === zone && isWholeZone(claim)),
    ),
    overrides: findOverrides(listeningWith(main, configuration.blocks), port, destination).filter(
      ({ zone }) => !divertedZones.includes(zone),
    ),
    warnings: changes.flatMap((change) => revertWarnings(change, block, isKubespray, configuration.userFile)),
    requirements: [
      ...reloadRequirements(server, configuration, main, wanted),
      ...platformRequirements(main.file.configMap),
    ],
    outdatedBlocks: own.filter(isOutdated).map(({ file: { configMap } }) => ({
      place: isChanged ? showConfigMap(configMap) : showSource(configMap),
      isChanged,
    })),
  };
  if (isChanged) return plan;
  const instructions = missingZones.length > 0 ? instead : [];
  return { ...plan, changes: [], warnings: [], instructions: [...instructions, ...plan.instructions] };
}

/** Plans the removal of all that {@link planCoreDns} adds. */
export function planRemoval(own: readonly ServerBlock[]): readonly DnsChange[] {
  return toChanges(removeBlocks(own));
}

/** @param servicePort the port to which the Service sends queries, if it is known */
export function findListener(
  blocks: readonly ServerBlock[],
  servicePort: string | undefined,
): Listener | undefined {
  const all = blocks.flatMap((main) => main.addresses.map(({ zone, port }) => ({ main, zone, port })));
  const reached = all.filter(({ port }) => port === servicePort);
  const candidates = reached.length > 0 ? reached : all;
  return (
    candidates.find(({ main }) => named(main.directives, "kubernetes").length > 0) ??
    candidates.find(({ zone }) => zone === "") ??
    candidates[0]
  );
}

/** Whether a block is the administrator's copy for another port at which the server answers. */
function isForOtherPort(block: ServerBlock, others: readonly ServerBlock[], port: string): boolean {
  const served = new Set(others.flatMap(({ addresses }) => addresses.map((each) => each.port)));
  return block.addresses.every((each) => each.port !== port && served.has(each.port));
}

/** Returns the blocks that listen at an address of the main block. CoreDNS has one socket for each address and port. */
function listeningWith(main: ServerBlock, blocks: readonly ServerBlock[]): readonly ServerBlock[] {
  const bindsOf = ({ directives }: ServerBlock) => named(directives, "bind").flatMap(argumentsOf);
  const addresses = bindsOf(main);
  return blocks.filter((block) =>
    addresses.length === 0
      ? bindsOf(block).length === 0
      : addresses.every((each) => bindsOf(block).includes(each)),
  );
}

/**
 * The `kubernetes` plugin answers the reverse name of each address in an EndpointSlice, also in an imported one
 * (plugin/kubernetes/reverse.go). A `forward` in the same block never gets those queries.
 */
function forwardsTo(block: ServerBlock | undefined, zone: string, address: string): boolean {
  if (isReverseZone(zone) && named(block?.directives ?? [], "kubernetes").length > 0) return false;
  return upstreamsOf(block, zone).includes(address);
}

function editBlocks(
  own: readonly ServerBlock[],
  wanted: WantedBlock,
  target: ConfigFile,
): readonly FileEdit[] {
  const kept = wanted.zones.length > 0 ? own[0] : undefined;
  const removals = removeBlocks(own.filter((block) => block !== kept));
  if (wanted.zones.length === 0) return removals;
  const edits = kept
    ? updateBlock(kept, wanted)
    : [addBlock(textOf(target), wanted, target.key !== IMPORTED_KEY)];
  return [...removals, ...edits.map((edit) => ({ file: target, ...edit }))];
}

function removeBlocks(blocks: readonly ServerBlock[]): readonly FileEdit[] {
  return blocks.map((block) => ({ file: block.file, ...removeBlock(block) }));
}

function toChanges(edits: readonly FileEdit[]): readonly DnsChange[] {
  const byFile = Map.groupBy(edits, ({ file }) => `${file.configMap.metadata.name}/${file.key}`);
  return [...byFile.values()].flatMap((same) => {
    const { file } = same[0]!;
    const after = applyEdits(textOf(file), same);
    return after === textOf(file) ? [] : [{ ...file, after }];
  });
}

function reloadRequirements(
  { workload }: CoreDns,
  { blocks }: Configuration,
  main: ServerBlock,
  { kubectl }: Wanted,
): readonly string[] {
  if (blocks.some(({ directives }) => named(directives, "reload").length > 0)) return [];
  const { namespace = SYSTEM_NAMESPACE } = main.file.configMap.metadata;
  return [`CoreDNS does not reload its Corefile: run ${kubectl} -n ${namespace} rollout restart ${workload}`];
}

/** CoreDNS does not start with an option that it does not know. */
export function templateFor(version: string): Template {
  return isBefore(version, "1.14.4") ? "coredns" : "coredns-1.14.4";
}

function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, "en", { numeric: true }) < 0;
}
