import { OwnMember } from "../../../src/gossip/membership/own-member.ts";
import type { LogState } from "../../../src/store/log-state.ts";
import { Store } from "../../../src/store/store.ts";
import { signHead } from "../../../src/trust/signatures.ts";
import type { SimCluster } from "./cluster.ts";
import { exportState } from "./exports.ts";
import { WALL_START_MS } from "./local-clock.ts";

const NONCE = "00".repeat(16);
/** Beacon number of the complete log. Beacon 1 is signed earlier, before the exports are complete. */
const BEACON = 2n;

/**
 * The log of a cluster that has run for a long time. All stores share this object, so that a thousand clusters fit into memory.
 * The cluster's daemon will sign an identical log when it starts.
 */
export function settledLog({ cluster, self, ownIdentity, api, workloads }: SimCluster): LogState {
  const store = new Store(cluster);
  const at = { nowMs: 0, wallMs: WALL_START_MS };
  store.setMember(new OwnMember({ ...self, replica: "" }, { pinned: false, revoked: false }, at).record);
  for (const [service, workload] of workloads) store.publish(exportState(cluster, service, workload));
  api.firstNonce = NONCE;
  store.flushOwn({ epoch: 1n, seq: 1n }, (tree) =>
    signHead(ownIdentity, {
      clusterset: self.clusterset,
      cluster,
      instanceUid: self.instanceUid,
      scope: "",
      mark: { epoch: 1n, nonce: NONCE, seq: 1n, beacon: BEACON },
      count: tree.live,
      root: tree.root(),
      phase: "complete",
      drainSeconds: 0,
    }),
  );
  return store.logOf(cluster)!;
}
