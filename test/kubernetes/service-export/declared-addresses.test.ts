import assert from "node:assert/strict";
import { test } from "node:test";
import type { DeclaredAddresses } from "../../../src/kubernetes/objects/types.ts";
import { readDeclaredAddresses } from "../../../src/kubernetes/service-export/declared-addresses.ts";
import { AddressRanges } from "../../../src/model/network/ranges.ts";

const ALLOWED = new AddressRanges(["192.0.2.0/24", "2001:db8::/32", "169.254.0.0/16"]);
const SERVICE = {
  type: "ClusterSetIP",
  ipFamilies: ["IPv4", "IPv6"],
  ports: [
    { name: "http", protocol: "TCP", port: 80 },
    { name: "dns", protocol: "UDP", port: 53 },
    { name: "dns-tcp", protocol: "TCP", port: 53 },
  ],
} as const;

/** @returns the addresses and ports as one text, or the note */
function read(declared: DeclaredAddresses): string {
  const result = readDeclaredAddresses(declared, SERVICE, ALLOWED);
  if (typeof result === "string") return result;
  const ports = result.ports.map(({ name, port }) => `${name}=${port}`);
  return [...result.addresses.map(({ address }) => address), ...ports].join(" ");
}

test("readDeclaredAddresses sorts the addresses, and keeps the ports of the Service by default", () => {
  assert.equal(
    read({ addresses: "2001:DB8:0::1, 192.0.2.7,192.0.2.7" }),
    "192.0.2.7 2001:db8::1 http=80 dns=53 dns-tcp=53",
  );
});

test("readDeclaredAddresses publishes only the listed ports, by their name or number", () => {
  assert.equal(read({ addresses: "192.0.2.7", ports: "dns=5353, 80=8080" }), "192.0.2.7 http=8080 dns=5353");
  assert.equal(read({ addresses: "192.0.2.7", ports: "53=5353" }), "192.0.2.7 dns=5353 dns-tcp=5353");
});

test("threat: an export names no address that its administrator has not allowed, and by default none", () => {
  assert.match(
    read({ addresses: "192.0.2.7,198.51.100.1" }),
    /is ignored: .* 198\.51\.100\.1 .*allowedRanges$/,
  );
  assert.match(read({ addresses: "169.254.0.7" }), /is ignored: other clusters refuse/);
  assert.equal(typeof readDeclaredAddresses({ addresses: "192.0.2.7" }, SERVICE, undefined), "string");
});

test("readDeclaredAddresses ignores the annotations as a whole, with a short cause, if any part is invalid", () => {
  for (const addresses of ["192.0.2.7:80", "shop.example", "192.0.2.7,", "x".repeat(100_000)])
    assert.match(read({ addresses }), /^.{0,100}must be IP addresses without ports.{0,120}$/);
  assert.match(read({ addresses: "192.0.2.7,".repeat(10_000) }), /more than 16 addresses/);
  for (const [ports, cause] of [
    ["8080", /must be entries such as 80=8080/],
    ["80=0", /must be entries/],
    ["80=65536", /must be entries/],
    ["81=8080", /names port 81, which the Service does not have/],
    ["80=8080,http=8081", /names port http twice/],
    ["http=1,dns=2,dns-tcp=3,other=4", /names port other/],
  ] as const)
    assert.match(read({ addresses: "192.0.2.7", ports }), cause);
  const headless = readDeclaredAddresses(
    { addresses: "192.0.2.7" },
    { ...SERVICE, type: "Headless" },
    ALLOWED,
  );
  assert.match(JSON.stringify(headless), /a headless Service/);
});

test("readDeclaredAddresses ignores an address of an IP family that no importer would use", () => {
  const result = readDeclaredAddresses(
    { addresses: "2001:db8::1" },
    { ...SERVICE, ipFamilies: ["IPv4"] },
    ALLOWED,
  );
  assert.match(JSON.stringify(result), /is ignored: 2001:db8::1 is an IPv6 address, and the Service lacks/);
});
