import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { addRule, rollOut } from "../../truth/faults.ts";
import { AFTER_RESTART_MS } from "./cluster-cases.ts";
import { SYSTEM } from "./daemon-pods.ts";
import { type Pod, SLOWLY_ENDING, until } from "./pods.ts";
import { FIRST_CHECKS_MS, openSmallShop } from "./service-cases.ts";
import type { Case } from "./stage.ts";

export const PAUSED_CHECKS: Case = {
  name: "a rule that refuses only the daemon moves traffic, except between pause and resume",
  async run(stage) {
    const { set, client, undo } = stage;
    const shop = await openSmallShop(stage, "paused", { podSpec: SLOWLY_ENDING });
    const refuseDaemon = ({ node, address }: Pod) =>
      addRule(
        [node],
        `FORWARD -p tcp -d ${address} ! -s ${shop.clientPod.address} -j REJECT --reject-with tcp-reset`,
        undo,
      );
    const expectCommand = async (args: string, exitStatus: number, output: RegExp) => {
      const result = await set.command(client, args);
      stage.notes.push(`$ causeway ${args}\n${result.output}`);
      assert.match(result.output, output);
      assert.equal(result.exitStatus, exitStatus, result.output);
    };
    await sleep(FIRST_CHECKS_MS);
    await Promise.all(shop.pods.map(refuseDaemon));
    await until("traffic to leave", () => shop.assertLeft());

    undo.defer(async () => {
      await set.command(client, "resume");
    });
    await expectCommand(
      "pause --for 2h --reason firewall",
      0,
      new RegExp(`${shop.pods[0]!.address}.* would get traffic`),
    );
    await stage.expectWithin("traffic to return", 3, () => shop.assertInUse());
    await expectCommand("status", 1, /paused\/\S+.*may\s+fail.*ChecksPaused.*would\s+take\s+traffic/s);
    await expectCommand(
      "explain paused/active-passive",
      1,
      /EndpointsSilent.*paused\. Otherwise.*would\s+lose\s+traffic/s,
    );
    await stage.expectNoMove({
      name: "rollouts of the service and the daemon",
      shop,
      async apply() {
        for (const pod of shop.pods) {
          await refuseDaemon(await shop.addListeningPod(pod.node));
          await shop.removePods([pod]);
        }
        await rollOut(client, SYSTEM, "causeway");
        await sleep(AFTER_RESTART_MS);
      },
    });

    await expectCommand("resume", 0, new RegExp(`${shop.pods[0]!.address}.* would lose traffic`));
    await stage.expectWithin("traffic to leave again", 3, () => shop.assertLeft());
  },
};
