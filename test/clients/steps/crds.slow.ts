/** The steps for missing or outdated CRDs. The demo is not installed by `install`, so they apply the manifests. */
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { exportService } from "../../daemon/demo-clusters.ts";
import { CRDS, EXPORTS, IMPORTS, MEMBERS } from "../../daemon/kinds.ts";
import { restart } from "../operate/primaries.ts";
import { CHECK, follow, run } from "./follow.ts";
import {
  annotate,
  createPolicy,
  deploy,
  east,
  kubectl,
  north,
  POLICIES,
  resetGrants,
  SHARED_POLICY,
  west,
} from "./lived-in.ts";

const CHECK_CLUSTER = "check --only cluster --context north";

function deleteCrd({ api }: RunningCluster, name: string): void {
  api.storage.delete(CRDS, { name });
}

function applyCrds({ id }: RunningCluster): Promise<string> {
  return run(`kubectl --context ${id} apply -f deploy/crds/`);
}

follow({
  code: "KindAbsent",
  report: CHECK_CLUSTER,
  stage: () => deleteCrd(north, IMPORTS),
  says: /apply `deploy\/crds\/`/,
  take: () => applyCrds(north),
});

follow({
  code: "ObjectsHeld",
  report: CHECK_CLUSTER,
  stage: () => deleteCrd(north, POLICIES),
  says: /apply the CRD, and then your objects/,
  async take() {
    await applyCrds(north);
    createPolicy(north, "pay/api", { ...SHARED_POLICY, targetRef: { selector: {} } });
  },
});

follow({
  code: "TermNotStored",
  async stage(service) {
    const path = "/spec/versions/0/schema/openAPIV3Schema/properties/status/properties/terms";
    await kubectl.ok(
      `--context north patch crd ${MEMBERS} --type json -p [{"op":"remove","path":"${path}"}]`,
    );
    deploy(service, [east]);
    annotate(east, EXPORTS, service, "term", "1");
  },
  says: /apply the current CRDs/,
  take: () => applyCrds(north),
});

follow({
  code: "RevocationsLost",
  report: CHECK_CLUSTER,
  async stage() {
    deleteCrd(north, MEMBERS);
    await restart(north);
  },
  says: /apply the CRD, and set revocations and grants again/,
  async take() {
    await applyCrds(north);
    await resetGrants();
  },
});

follow({
  code: "ExportHeld",
  report: `${CHECK} --context west`,
  stage: () => deleteCrd(west, EXPORTS),
  says: /apply the CRD, and then your ServiceExports.* as drained, first add `causeway\.dev\/drain`/,
  async take() {
    await expectCommand("status --context west", 1, /shop\/mail.*migration/);
    await applyCrds(west);
    for (const name of ["cart", "db", "ledger"]) exportService(west, name);
    exportService(west, "books", "pay");
    west.api.storage.create(EXPORTS, {
      apiVersion: "multicluster.x-k8s.io/v1beta1",
      kind: "ServiceExport",
      metadata: { namespace: "shop", name: "mail", annotations: { "causeway.dev/drain": "true;migration" } },
    });
  },
});
