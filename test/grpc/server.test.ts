import assert from "node:assert/strict";
import { test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { DaemonError } from "../../src/model/errors.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { silentLog, startPeer } from "../support/grpc-peer.ts";

const authority = await createAuthority("clusterset CA");

for (const { what, listen, code, pattern } of [
  {
    what: "a port that is in use",
    listen: undefined,
    code: "PORT_TAKEN",
    pattern: /^Cannot listen for peers on 127.0.0.1:\d+: the port is in use$/,
  },
  {
    what: "an address of another machine",
    listen: { host: "192.0.2.1", port: 7300 },
    code: "CONFIG_INVALID",
    pattern: /on 192.0.2.1:7300: EADDRNOTAVAIL$/,
  },
]) {
  test(`GrpcServer.start rejects ${what}`, async () => {
    await using peer = await startPeer({ cluster: "east", authority });
    const options = { credentials: peer.credentials, clock: systemClock, log: silentLog };
    const accept = () => ({ kind: "refused", reason: "NotAdmitted", message: "never" }) as const;
    await assert.rejects(
      GrpcServer.start({ ...options, accept, listen: listen ?? peer.server.address }),
      (error) => {
        assert(error instanceof DaemonError);
        assert.equal(error.code, code);
        assert.match(error.message, pattern);
        return true;
      },
    );
  });
}

test("GrpcServer assigns each stream to the cluster of its connection", async () => {
  await using server = await startPeer({ cluster: "hub", authority });
  await using parts = new AsyncDisposableStack();
  const names = Array.from({ length: 12 }, (_, n) => `member-${n}`);
  const peers = await Promise.all(
    names.map(async (cluster) => parts.use(await startPeer({ cluster, authority }))),
  );
  await Promise.all(
    peers.flatMap((peer, n) =>
      (["session", "bulk"] as const).map((channel) => {
        const { link, listener } = peer.dial({ address: server.address, channel });
        link.send(Buffer.from(`${names[n]} ${channel}`));
        return listener.opening;
      }),
    ),
  );
  assert.equal(server.accepted.length, 24);
  for (const { peer, channel, listener } of server.accepted) {
    await listener.framesAtLeast(1);
    assert.equal(String(listener.frames[0]), `${peer.cluster} ${channel}`);
  }
});

test("GrpcServer sends queued frames before it closes, and then accepts no connections", async () => {
  await using a = await startPeer({ cluster: "east", authority });
  const b = await startPeer({ cluster: "west", authority });
  const accepting = b.nextAccepted();
  const { listener } = a.dial({ address: b.address });
  await listener.opening;
  const far = await accepting;
  for (let n = 0; n < 50; n += 1) far.link.send(Buffer.alloc(1000));
  await b[Symbol.asyncDispose]();
  assert.deepEqual(await far.listener.ending, { kind: "closed", reason: "shutting down" });
  assert.deepEqual(await listener.ending, { kind: "closed", reason: "closed by the peer" });
  assert.equal(listener.frames.length, 50);
  assert.equal((await a.dial({ address: b.address }).listener.ending).kind, "failed");
  assert.deepEqual([b.server.status.connectionCount, b.server.status.handshakeCount], [0, 0]);
});
