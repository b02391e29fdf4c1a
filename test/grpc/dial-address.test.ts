import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAddress } from "../../src/grpc/dial-address.ts";

const addresses = [
  { text: "west.example:7300", address: { host: "west.example", port: 7300 } },
  { text: "10.0.0.1:1", address: { host: "10.0.0.1", port: 1 } },
  { text: "[fd00::1]:65535", address: { host: "fd00::1", port: 65_535 } },
  { text: "localhost:7300", address: { host: "localhost", port: 7300 } },
];

for (const { text, address } of addresses) {
  test(`parseAddress accepts ${text}`, () => {
    assert.deepEqual(parseAddress(text), address);
  });
}

const invalid = [
  "",
  ":1",
  "a",
  "a:",
  "a:0",
  "a:65536",
  "a:-1",
  "a:1x",
  "fd00::1:7300",
  "[10.0.0.1]:1",
  "[x]:1",
  "a b:1",
  "a/b:1",
  "user@a:1",
  `${"a".repeat(64)}:1`,
];

for (const text of invalid) {
  test(`parseAddress rejects ${JSON.stringify(text)}`, () => assert.equal(parseAddress(text), undefined));
}
