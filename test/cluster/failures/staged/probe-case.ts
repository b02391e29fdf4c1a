import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { rollOut } from "../../truth/faults.ts";
import { AFTER_RESTART_MS } from "./cluster-cases.ts";
import { SYSTEM } from "./daemon-pods.ts";
import { type Pod, withoutTimeWait } from "./pods.ts";
import { openSmallShop } from "./service-cases.ts";
import { ACTIVE_PASSIVE, type ServiceKind } from "./services.ts";
import type { Case } from "./stage.ts";

const PROBED: ServiceKind = {
  ...ACTIVE_PASSIVE,
  policy: (server, client) => ({
    ...ACTIVE_PASSIVE.policy!(server, client),
    probe: { type: "HTTP", intervalSeconds: 2 },
  }),
};
const POD_SPEC = withoutTimeWait(`exec ${process.execPath} ${import.meta.dirname}/hanging-server.ts`);

export const HANGING_PROGRAMS: Case = {
  name: "programs hang, and their policy has a probe",
  async run(stage) {
    const { server, client, undo } = stage;
    const shop = await openSmallShop(stage, "hanging", { services: [PROBED], podSpec: POD_SPEC });
    const signal = (name: string, pods: readonly Pod[]) =>
      Promise.all(
        pods.map((pod) => server.exec(shop.namespace, pod.name, `pkill -${name} -f 'hanging-[s]erver'`)),
      );
    undo.defer(async () => {
      await signal("HUP", shop.pods);
    });
    const pod = shop.pods[0]!;
    await stage.expectFailover({
      name: "one pod",
      shop,
      limitSeconds: 10,
      apply: () => signal("USR2", [pod]),
      isFailed: (address) => address === pod.address,
    });
    const { problems } = await stage.set.status();
    assert.match(problems.join("\n"), new RegExp(`^warning .*${pod.address}:42 .* fails its probes`, "m"));
    await stage.expectFailover({
      name: "all pods",
      shop,
      limitSeconds: 10,
      apply: () => signal("USR2", shop.pods),
    });
    await stage.expectNoReturn({
      name: "no return in a rollout",
      shop,
      apply: () => rollOut(client, SYSTEM, "causeway").then(() => sleep(AFTER_RESTART_MS)),
    });
  },
};
