/**
 * Writes the `installation.json.gz` of a released version: the values of its chart, and the Secrets of its certificate controller.
 * The keys in these Secrets are new, and are used nowhere else.
 *   src/cli/run-node test/released/record-installation.ts COMMIT
 */
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { parse } from "yaml";
import type * as controllers from "../../src/controllers/certificate/certificate-controller.ts";
import { ANNOTATIONS, CA_SECRET, TLS_SECRET } from "../../src/controllers/certificate/secrets.ts";
import { NAMESPACE } from "../../src/setup/deploy-files.ts";
import { fields, type JsonObject } from "../../src/text/json.ts";
import { startEmptyApi } from "../cli/install/empty-api.ts";
import { secretPath } from "../cli/install/path-api.ts";
import { EAST } from "../resolve/builders.ts";
import { silentLog } from "../support/silent-log.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import { type RecordedInstallation, writeRecorded } from "./recorded.ts";
import { extractRelease, importReleased } from "./source.ts";

const release = process.argv[2]!;
using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
extractRelease(folder.path, release, ["test/clients/charts"]);
const readValues = (file: string): JsonObject =>
  fields(parse(readFileSync(`${folder.path}/${file}`, "utf8")));
const { CertificateController } = await importReleased<typeof controllers>(
  folder.path,
  "controllers/certificate/certificate-controller.ts",
);

await using parts = new AsyncDisposableStack();
const { api } = await startEmptyApi("east", folder.path, parts);
await api.save(`/api/v1/namespaces/${NAMESPACE}`, {
  apiVersion: "v1",
  kind: "Namespace",
  metadata: { name: NAMESPACE },
});
const controller = new CertificateController({
  api: api.objects,
  clock: new VirtualClock(),
  log: silentLog,
  namespace: NAMESPACE,
  trustDomain: "causeway.dev",
  clusterset: "default",
  cluster: EAST,
});
await controller.reconcile();
await api.patch(secretPath(CA_SECRET, NAMESPACE), {
  metadata: { annotations: { [ANNOTATIONS.request]: "rotate" } },
});
await controller.reconcile();

writeRecorded(release, "installation", {
  defaultValues: readValues("deploy/charts/causeway/values.yaml"),
  allValues: readValues("test/clients/charts/all-values.yaml"),
  secrets: await Promise.all(
    [CA_SECRET, TLS_SECRET].map(async (name) => fields(await api.get(secretPath(name, NAMESPACE)))),
  ),
} satisfies RecordedInstallation);
