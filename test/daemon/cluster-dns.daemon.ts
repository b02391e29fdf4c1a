import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { decode, encode } from "dns-packet";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { awaitCommand, expectCommand } from "../cli/common/expect-command.ts";
import { eventually } from "../support/eventually.ts";
import { openDemoClusters, status } from "./demo-clusters.ts";

const NXDOMAIN = 3;
/** Three daemons each send four queries in a round, and forwarding has worked after three rounds. */
const ENOUGH_QUERIES = 3 * 4 * 4;

test("status and explain are critical while the cluster's DNS does not forward the zone", async () => {
  let daemonPort: number | undefined;
  let forwardedCount = 0;
  await using clusterDns = createSocket("udp4", (query, client) => {
    const reply = (message: Buffer) => clusterDns.send(message, client.port, client.address);
    if (daemonPort === undefined)
      return reply(encode({ ...decode(query), type: "response", flags: NXDOMAIN }));
    forwardedCount += 1;
    const upstream = createSocket("udp4", (message) => upstream.close(() => reply(message))).unref();
    upstream.send(query, daemonPort, DEMO_HOST);
  });
  await once(clusterDns.bind(0, DEMO_HOST), "listening");
  const servers = [`${DEMO_HOST}:${clusterDns.address().port}`];
  await using clusters = await openDemoClusters([], { dns: { forwardingCheck: { servers } } });
  const east = clusters.of("east");
  const inEast = `--context east --kubeconfig ${join(clusters.folder, "kubeconfig")}`;
  await awaitCommand(`status ${inEast}`, 1, /! ClusterDnsNotVerified clusterset\.local/);

  daemonPort = east.ports.dns;
  await eventually("forwarding has worked", () => forwardedCount >= ENOUGH_QUERIES);
  await awaitCommand(`explain shop/cart ${inEast}`, 0);

  daemonPort = undefined;
  await awaitCommand(`status ${inEast}`, 2, /✗ ClusterDnsNotForwarding clusterset\.local/);
  await expectCommand(
    `explain shop/cart ${inEast}`,
    2,
    /✗ ClusterDnsNotForwarding/,
    /does not resolve in pods/,
  );
  assert.deepEqual((await status(east)).dns.notForwarded, ["clusterset.local"]);
});
