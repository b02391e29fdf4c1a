import assert from "node:assert/strict";
import { BlockList, Socket } from "node:net";
import { test } from "node:test";
import { refuseLocalAddresses } from "../../src/grpc/remote-only.ts";

// No socket of this file connects.

const blockListOf = (socket: Socket) => Reflect.get(socket, "blockList") as BlockList;

test("Node keeps the option blockList in the property that refuseLocalAddresses sets", () => {
  const blockList = new BlockList();
  assert.equal(blockListOf(new Socket({ blockList })), blockList);
});

test("refuseLocalAddresses blocks local and credential addresses only", () => {
  const socket = new Socket();
  refuseLocalAddresses(socket);
  for (const address of [
    "127.0.0.1",
    "::1",
    "::ffff:127.0.0.1",
    "169.254.169.254",
    "fd00:ec2::23",
    "fe80::1%eth0",
  ])
    assert(blockListOf(socket).check(address), address);
  for (const address of ["10.0.0.1", "fd00::1", "2001:db8::1"])
    assert(!blockListOf(socket).check(address), address);
});
