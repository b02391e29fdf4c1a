import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, describe, test } from "node:test";

import type { DnsServer } from "../../../src/dns/server.ts";
import { BACKENDS, serveServices } from "../../dns/server-under-test.ts";
import { CART, SERVICES, ZONE } from "../../dns/wire-cases.ts";
import { AA, assertPrinted, type Case, OK, OPT, rfc8906Cases } from "./rfc8906.ts";

const CASES: readonly Case[] = [
  ...rfc8906Cases(ZONE),
  {
    name: "truncation",
    options: `+edns=0 +bufsize=512 +ignore +noad big.shop.svc.${ZONE} a`,
    expect: [OK, /flags: qr aa tc;/, /ANSWER: 28/, OPT],
  },
  {
    name: "the same over TCP",
    options: `+edns=0 +bufsize=512 +tcp +noad big.shop.svc.${ZONE} a`,
    expect: [OK, AA, /ANSWER: 100/],
  },
  { name: "A", options: `${CART} a`, expect: [/IN\s+A\s+10\.1\.2\.3/] },
  { name: "AAAA", options: `${CART} aaaa`, expect: [OK, /ANSWER: 0, AUTHORITY: 1/] },
  {
    name: "SRV",
    options: `_http._tcp.${CART} srv`,
    expect: [/IN\s+SRV\s+0 1 80 cart\.shop\.svc\.clusterset\.local\./, /IN\s+A\s+10\.1\.2\.3/],
  },
  { name: "TXT", options: `dns-version.${ZONE} txt`, expect: [/"1\.0\.0"/] },
  {
    name: "retry over TCP",
    options: `big.shop.svc.${ZONE} a`,
    expect: [/Truncated, retrying in TCP/, /ANSWER: 100/],
  },
  {
    name: "outside",
    options: "www.example.com a",
    expect: [/status: REFUSED/, /EDE: 20 \(Not Authoritative\)/],
  },
  { name: "transfer", options: `${ZONE} axfr`, expect: [/Transfer failed/] },
  {
    name: "signed with a key that we do not have",
    options: "-y hmac-sha256:key.example:c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0 soa",
    expect: [/status: NOTAUTH/, /BADKEY/],
  },
];

for (const backend of BACKENDS)
  describe(`dig with backend ${backend}`, () => {
    let server: DnsServer;
    before(async () => {
      server = await serveServices(SERVICES, { backend });
    });
    after(() => server.close());

    for (const each of CASES) {
      const { name, options } = each;
      test(name, async () => {
        const asksZone = !/ (a|aaaa|srv|txt|axfr)$/.test(options);
        const { host, port } = server.addresses[0]!;
        const printed = await run("dig", [
          `@${host}`,
          `-p${port}`,
          "+norec",
          "+tries=1",
          "+time=30",
          ...(asksZone ? [ZONE] : []),
          ...options.split(" "),
        ]);
        assertPrinted(each, printed);
      });
    }

    test("nslookup finds a service", async () => {
      const { host, port } = server.addresses[0]!;
      assert.match(await run("nslookup", [`-port=${port}`, CART, host]), /Address: 10\.1\.2\.3/);
    });
  });

/** Returns the output of a program, for any exit status. */
function run(program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, (error, stdout, stderr) => {
      if (error !== null && error.code === "ENOENT") reject(error);
      else resolve(stdout + stderr);
    });
  });
}
