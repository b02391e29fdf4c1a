import assert from "node:assert/strict";
import { isIP } from "node:net";
import { test } from "node:test";
import ipaddr from "ipaddr.js";
import {
  addressKey,
  isEndpointAddress,
  isPublicAddress,
  parseAddress,
  sortEndpoints,
} from "../../../src/model/network/address.ts";
import { makeEndpoint } from "../../resolve/builders.ts";
import * as fc from "../../support/fast-check.ts";

const ipv4 = fc.ipV4();
const ipv6 = fc.ipV6();

test("parseAddress accepts the same IPv4 addresses as node:net", async () => {
  await fc.assert(
    fc.property(
      fc.oneof(ipv4, fc.string({ unit: fc.constantFrom("0", "1", "9", ".", "25"), maxLength: 15 })),
      (text) => {
        assert.deepEqual(
          parseAddress(text),
          isIP(text) === 4 ? { family: "IPv4", address: text } : undefined,
        );
      },
    ),
  );
});

test("parseAddress accepts the same IPv6 addresses as node:net, except zone ids", async () => {
  const soup = fc.string({
    unit: fc.constantFrom("0", "1", "f", "abcd", ":", "::", ".", "10.0.0.1"),
    maxLength: 10,
  });
  await fc.assert(
    fc.property(fc.oneof(ipv6, soup), (text) => {
      fc.pre(text.includes(":"));
      assert.equal(parseAddress(text)?.family, isIP(text) === 6 ? "IPv6" : undefined);
    }),
    { numRuns: 1_000 },
  );
});

test("parseAddress formats IPv6 addresses like the URL class", async () => {
  await fc.assert(
    fc.property(ipv6, (text) => {
      const parsed = parseAddress(text)!;
      assert.equal(`[${parsed.address}]`, new URL(`http://[${text}]`).hostname);
      assert.deepEqual(parseAddress(parsed.address), parsed);
    }),
    { numRuns: 1_000 },
  );
});

const SPELLINGS = [
  { text: "2001:DB8:0:0:0:0:0:1", address: "2001:db8::1" },
  { text: "2001:db8:0:1:1:1:1:1", address: "2001:db8:0:1:1:1:1:1" },
  { text: "2001:db8:0:0:1:0:0:1", address: "2001:db8::1:0:0:1" },
  { text: "2001:0db8::0001", address: "2001:db8::1" },
];

for (const { text, address } of SPELLINGS) {
  test(`parseAddress formats ${text} as ${address} (RFC 5952)`, () => {
    assert.equal(parseAddress(text)?.address, address);
  });
}

for (const text of [
  "",
  "1.2.3",
  "1.2.3.4.5",
  "01.2.3.4",
  "1.2.3.256",
  "1.2.3.",
  ".1.2.3",
  "1..2.3",
  "0x1.2.3.4",
  " 1.2.3.4",
  "fe80::1%eth0",
  ":::",
  "1::2::3",
  "1:2:3:4:5:6:7::8",
  "[::1]",
  "cart",
]) {
  test(`parseAddress refuses ${JSON.stringify(text)}`, () => {
    assert.equal(parseAddress(text), undefined);
  });
}

const ADDRESSES = [
  { address: "10.0.0.1", usable: true },
  { address: "192.0.2.1", usable: true },
  { address: "169.253.255.255", usable: true },
  { address: "223.255.255.255", usable: true },
  { address: "0.0.0.0", usable: false },
  { address: "0.1.2.3", usable: false },
  { address: "127.0.0.1", usable: false },
  { address: "127.255.255.255", usable: false },
  { address: "169.254.169.254", usable: false },
  { address: "224.0.0.1", usable: false },
  { address: "239.255.255.254", usable: false },
  { address: "240.0.0.1", usable: true },
  { address: "255.255.255.255", usable: false },
  { address: "100.100.100.200", usable: false },
  { address: "168.63.129.16", usable: false },
  { address: "fd00:ec2::254", usable: false },
  { address: "fd00:ec2::23", usable: false },
  { address: "fd00:c1::a9fe:a9fe", usable: false },
  { address: "fd00:ec2::253", usable: true },
  { address: "fd00::1", usable: true },
  { address: "2001:db8::1", usable: true },
  { address: "::", usable: false },
  { address: "::1", usable: false },
  { address: "::7f00:1", usable: false },
  { address: "::ffff:127.0.0.1", usable: false },
  { address: "::ffff:a00:1", usable: false },
  { address: "64:ff9b::a00:1", usable: false },
  { address: "fe80::1", usable: false },
  { address: "febf::1", usable: false },
  { address: "ff02::1", usable: false },
  { address: "no address", usable: false },
];

for (const { address, usable } of ADDRESSES) {
  test(`isEndpointAddress ${usable ? "accepts" : "refuses"} ${address}`, () => {
    assert.equal(isEndpointAddress({ family: address.includes(":") ? "IPv6" : "IPv4", address }), usable);
  });
}

test("isEndpointAddress refuses an address of the other family", () => {
  assert.ok(!isEndpointAddress({ family: "IPv6", address: "10.0.0.1" }));
  assert.ok(!isEndpointAddress({ family: "IPv4", address: "fd00::1" }));
});

test("sortEndpoints sorts IPv4 before IPv6, and each family by bytes", () => {
  const sorted = ["9.0.0.1", "10.0.0.1", "10.0.0.9", "10.0.0.10", "::1", "2::", "10::", "fd00::1"];
  const made = sorted.map((address) => makeEndpoint(address));
  assert.deepEqual(
    sortEndpoints(made.toReversed()).map(({ address }) => address),
    sorted,
  );
});

test("sortEndpoints sorts IPv4 addresses by number and keeps the order of equal ones", () => {
  const sorted = ["9.255.0.1", "10.0.0.9", "10.0.0.10", "10.0.0.10", "192.0.2.1", "223.255.255.254"];
  const made = sorted.map((address, number) => makeEndpoint(address, { node: `n${number}` }));
  const [first, second, third, fourth, fifth, sixth] = made;
  assert.deepEqual(sortEndpoints([sixth!, third!, first!, fourth!, fifth!, second!]), made);
});

test("addressKey sorts invalid addresses last", () => {
  assert.ok(addressKey({ family: "IPv4", address: "x" }) > addressKey({ family: "IPv6", address: "ffff::" }));
  assert.ok(addressKey({ family: "IPv6", address: "x" }) > addressKey({ family: "IPv6", address: "ffff::" }));
});

test("isPublicAddress agrees with ipaddr.js on both sides of each private range", () => {
  const addresses = [9, 10, 11, 100, 101, 172, 192].flatMap((first) =>
    Array.from({ length: 256 }, (_, second) => `${first}.${second}.0.1`),
  );
  for (const address of [...addresses, "fbff::1", "fc00::1", "fdff::1", "fe00::1", "fd0::1", "2600::1"])
    assert.equal(isPublicAddress(address), ipaddr.parse(address).range() === "unicast", address);
});
