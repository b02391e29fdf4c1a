import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { exportService, ready, status, unexportService } from "../daemon/demo-clusters.ts";
import { eventually } from "../support/eventually.ts";
import type { Configure } from "../support/own-network.ts";
import type { ClientProgram } from "./grpc-client.ts";
import { openScene, type Scene, TARGET } from "./scene.ts";

/** With this many calls, two points are more than five standard deviations of a share of 5 %. */
const MEASURED_CALLS = 3_200;
const NO_HOLD = { hold: { initialSeconds: 0, maxSeconds: 0 } };
const CANARY = {
  ...NO_HOLD,
  tiers: [{ type: "Clusters", clusters: ["east", "west"] }],
  weights: [
    { cluster: "east", weight: 95 },
    { cluster: "west", weight: 5 },
  ],
};

/** Unmodified gRPC clients call a service all the time, while the clusters change. The cases depend on their order. */
export function describeClients(configure: Configure, programs: readonly ClientProgram[]): void {
  describe(`xDS with ${programs.map(({ name }) => name).join(", ")}`, () => {
    let scene: Scene;
    before(async () => {
      scene = await openScene(configure, programs);
      scene.setPolicy(CANARY);
      await scene.explains("east 95, west 5");
      scene.startClients();
    });
    after(() => scene[Symbol.asyncDispose]());

    test("weights of 95:5 hold with two pods in each cluster", async (context) => {
      await scene.callsGoTo("east west");
      const starts = scene.clients.map(({ calls }) => calls.length);
      for (const [at, { name, calls }] of scene.clients.entries()) {
        for (let count = 0; count <= MEASURED_CALLS; count += 100)
          await eventually(`${name} calls`, () => calls.length >= starts[at]! + count);
        const results = calls.slice(starts[at]).map(({ result }) => result);
        const percent = (100 * results.filter((result) => result.startsWith("west")).length) / results.length;
        context.diagnostic(`${name}: west has ${percent.toFixed(1)} % of ${results.length} calls`);
        assert.ok(Math.abs(percent - 5) <= 2, `${name}: west has ${percent} %`);
        assert.deepEqual([...new Set(results)].sort(), ["east-0", "east-1", "west-0", "west-1"]);
      }
      scene.assertNoFailure();
    });

    test("/status and /metrics show the clients", async () => {
      await eventually(
        "each has a stream",
        async () => (await status(scene.east)).xds?.streams === programs.length,
      );
      const { xds, problems } = await status(scene.east);
      for (const { node, targets, userAgent } of xds!.clients) {
        assert.deepEqual([node, `xds:///${targets.join()}`], ["test", TARGET]);
        assert.match(userAgent, /^gRPC .* \S*\d+\.\d+/);
      }
      assert.equal(xds!.rejections, 0);
      assert.deepEqual(
        problems.filter(({ code }) => code.startsWith("Xds")),
        [],
      );
      const metrics = await fetch(`http://127.0.0.1:${scene.east.ports.http}/metrics`);
      assert.match(await metrics.text(), new RegExp(`^causeway_xds_streams ${programs.length}$`, "m"));
    });

    test("a drain moves open connections, and fails no call", async () => {
      scene.setDrain(scene.east, true);
      await scene.callsGoTo("west");
      scene.setDrain(scene.east, false);
      await scene.callsGoTo("east west");
      scene.assertNoFailure();
    });

    test("a restart of the daemon fails no call, and the clients receive changes again", async () => {
      const { east } = scene;
      const { pid } = east.daemon;
      east.daemon.kill("SIGTERM");
      await eventually("the daemon is replaced", () => east.daemon.pid !== pid);
      await ready(east);
      await eventually(
        "the clients are back",
        async () => (await status(east)).xds?.streams === programs.length,
      );
      scene.setPolicy({ ...CANARY, weights: [] });
      await scene.explains("east 50, west 50");
      await scene.callsGoTo("east west");
      scene.assertNoFailure();
    });

    test("a drain takes effect while the own API server is down, and fails no call", async () => {
      const { east, west } = scene;
      await east.api.faults.down();
      try {
        await eventually("the daemon notices", async () => !(await status(east)).api.available);
        scene.setDrain(west, true);
        await scene.callsGoTo("east");
        scene.setDrain(west, false);
        await scene.callsGoTo("east west");
      } finally {
        await east.api.faults.up();
      }
      scene.assertNoFailure();
    });

    test("calls fail while no cluster exports the service, and /status names the target", async () => {
      const { east, west } = scene;
      for (const cluster of [east, west]) unexportService(cluster, "echo");
      await scene.callsGoTo("failed", 20);
      await eventually("the target is reported", async () =>
        (await status(east)).problems.some(
          ({ code, object }) => code === "XdsTargetUnknown" && object === TARGET,
        ),
      );
      for (const cluster of [east, west]) exportService(cluster, "echo");
      await scene.callsGoTo("east west");
      for (const { calls } of scene.clients) calls.length = 0;
    });

    test("a daemon that cannot sync sends nothing, and the clients use the reserve when their backends stop", async () => {
      const { east } = scene;
      scene.setPolicy({ ...NO_HOLD, tiers: [{ type: "OwnCluster" }] });
      await scene.explains("east 100; west 100");
      await scene.callsGoTo("east");
      await east.api.faults.down();
      await east.daemon.replace();
      await eventually("the daemon runs without xDS", async () => (await status(east)).xds === undefined);
      await scene.callsGoTo("east");
      scene.assertNoFailure();
      await Promise.all(scene.backends.east.map((server) => promisify(server.tryShutdown.bind(server))()));
      await scene.callsGoTo("west");
    });
  });
}
