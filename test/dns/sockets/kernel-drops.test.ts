import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import { countKernelDrops, KernelDrops } from "../../../src/dns/sockets/kernel-drops.ts";
import { LOOPBACKS } from "../../support/ipv6.ts";

/** Program of another process. It sends packets while the test process is blocked and reads none. */
const FLOOD = `
  const [host, port] = process.argv.slice(1);
  const socket = require("node:dgram").createSocket(host.includes(":") ? "udp6" : "udp4");
  socket.connect(Number(port), host, () => {
    let left = 2000;
    for (let at = left; at > 0; at -= 1) socket.send(Buffer.alloc(1000), () => --left || socket.close());
  });`;

for (const [host, options] of LOOPBACKS) {
  test(
    `countKernelDrops counts the packets that the kernel dropped at ${host}, without those of other sockets`,
    options,
    async () => {
      const type = host.includes(":") ? "udp6" : "udp4";
      const [flooded, idle] = [createSocket({ type, recvBufferSize: 4_096 }), createSocket(type)];
      for (const socket of [flooded, idle]) {
        socket.bind(0, host);
        await once(socket, "listening");
      }
      const [at, other] = [flooded, idle].map((socket) => ({ host, port: socket.address().port }));
      assert.equal(countKernelDrops([at!]), 0);
      spawnSync(process.execPath, ["-e", FLOOD, host, String(at!.port)]);
      assert.ok(countKernelDrops([at!]) > 1_000, `${countKernelDrops([at!])} of 2000`);
      const wildcard = { host: "0.0.0.0", port: at!.port };
      assert.equal(countKernelDrops([wildcard]), countKernelDrops([at!]), "a wildcard includes each address");
      assert.equal(countKernelDrops([other!]), 0);
      for (const socket of [flooded, idle]) socket.close();
    },
  );
}

test("KernelDrops.read never decreases when a socket is closed", () => {
  const seen = [0, 900, 1_000, 100, 150, 0, 5];
  const count = new KernelDrops(() => seen.shift() ?? 0);
  assert.deepEqual(
    Array.from({ length: 7 }, () => count.read()),
    [0, 900, 1_000, 1_000, 1_050, 1_050, 1_055],
  );
});
