/**
 * Creates the ServiceExports, and watches until the other cluster has imported them: `node driver.ts PLAN_FILE`. For the floor, it
 * also sends the daemons' writes. It prints the times as JSON. It runs on a node, so that no relay adds to its requests.
 */
import { readFileSync } from "node:fs";
import { SOURCE_SERVICE_LABEL } from "../../src/model/well-known-labels.ts";
import type { ApiFacts } from "../../test/cluster/harness/facts.ts";
import type { EndpointSlice } from "../../test/cluster/support/objects.ts";
import { resourcePath } from "../../test/cluster/support/test-cluster.ts";
import { ApiSession, limitTo } from "./api-session.ts";
import { NAMESPACE, type Recording, replayEvent, replayExportStatus, replayImport } from "./replay.ts";

export interface Pair<T> {
  readonly exporter: T;
  readonly importer: T;
}

export interface Plan {
  readonly names: readonly string[];
  /** Version of the Multi-Cluster Services API. */
  readonly version: string;
  readonly administrators: Pair<ApiFacts>;
  /** For the floor: the writes, and the account that sends them. */
  readonly replay?: Pair<{ readonly account: ApiFacts; readonly recording: Recording }>;
}

/** Times from the first ServiceExport until half, and all, of the services have a ServiceImport and a ready endpoint. */
export interface ImportTimes {
  readonly halfMs: number;
  readonly allMs: number;
}

const EXPORTS_AT_ONCE = 8;
/** Services that the trivial client works on at once, in each cluster. The daemon has 4 in one namespace. */
const REPLAYS_AT_ONCE = 16;

const { names, version, administrators, replay } = JSON.parse(readFileSync(process.argv[2]!, "utf8")) as Plan;
const MCS_PATH = `/apis/multicluster.x-k8s.io/${version}/namespaces/${NAMESPACE}`;

/** @param onImported called once for each service */
async function watchImports(api: ApiSession, onImported: () => void): Promise<void> {
  const [imports, slices] = [new Set<string>(), new Set<string>()];
  const found = (name: string, among: Set<string>, others: ReadonlySet<string>) => {
    if (!among.has(name) && others.has(name)) onImported();
    among.add(name);
  };
  await api.watch(`${MCS_PATH}/serviceimports`, ({ metadata }) => found(metadata.name, imports, slices));
  await api.watch(resourcePath("endpointslices", NAMESPACE), (slice) => {
    const { metadata, endpoints } = slice as EndpointSlice;
    const name = metadata.labels?.[SOURCE_SERVICE_LABEL];
    if (name !== undefined && endpoints?.some(({ conditions }) => conditions?.ready !== false))
      found(name, slices, imports);
  });
}

function exportAll(api: ApiSession): readonly Promise<string>[] {
  const limited = limitTo(EXPORTS_AT_ONCE);
  const type = { apiVersion: `multicluster.x-k8s.io/${version}`, kind: "ServiceExport" };
  return names.map(async (name) => {
    await limited(() => api.write("POST", `${MCS_PATH}/serviceexports`, { ...type, metadata: { name } }));
    return name;
  });
}

/** Sends the writes for each service as soon as it is exported. Writes that no client waits for come last. */
async function replayAll(
  { exporter, importer }: NonNullable<Plan["replay"]>,
  exported: readonly Promise<string>[],
): Promise<void> {
  const [exporterApi, importerApi] = [new ApiSession(exporter.account), new ApiSession(importer.account)];
  const [inExporter, inImporter] = [limitTo(REPLAYS_AT_ONCE), limitTo(REPLAYS_AT_ONCE)];
  const replayService = (name: string) =>
    Promise.all([
      inImporter(() => replayImport(importerApi, importer.recording[name]!)),
      inExporter(async () => {
        await replayExportStatus(exporterApi, exporter.recording[name]!, false);
        await replayImport(exporterApi, exporter.recording[name]!);
      }),
    ]);
  await Promise.all(exported.map((name) => name.then(replayService)));
  await Promise.all(
    Object.values(exporter.recording).map((written) =>
      inExporter(async () => {
        await replayEvent(exporterApi, written);
        await replayExportStatus(exporterApi, written, true);
      }),
    ),
  );
}

const importedAtMs: number[] = [];
const imported = Promise.withResolvers<void>();
await watchImports(new ApiSession(administrators.importer), () => {
  if (importedAtMs.push(performance.now()) === names.length) imported.resolve();
});
const startMs = performance.now();
const exported = exportAll(new ApiSession(administrators.exporter));
await Promise.all([imported.promise, ...exported, replay && replayAll(replay, exported)]);
const times: ImportTimes = {
  halfMs: importedAtMs[Math.ceil(names.length / 2) - 1]! - startMs,
  allMs: importedAtMs.at(-1)! - startMs,
};
process.stdout.write(JSON.stringify(times), () => process.exit());
