import assert from "node:assert/strict";
import { test } from "node:test";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain/explain-text.ts";
import { makeEndpoint, makeState, resolve, WEST } from "../builders.ts";

function textWith(isIpv6Ready: boolean): string {
  const ipv6 = makeEndpoint("fd00::1", { ready: isIpv6Ready, serving: isIpv6Ready });
  const state = makeState(WEST, { ipFamilies: ["IPv4", "IPv6"] }, [makeEndpoint("10.2.0.1"), ipv6]);
  return explanationText(explain(resolve([state], { clusterIps: ["10.96.0.7", "fd96::7"] })));
}

test("explanationText describes both IP families once if they agree", () => {
  assert.deepEqual(textWith(true).match(/^a new connection .*/gm), [
    "a new connection over IPv4 and IPv6 http goes to west",
  ]);
  assert.match(textWith(true), /10\.2\.0\.1 {2}chosen: .*\n {2}the same over IPv6: fd00::1\n/);
});

test("explanationText describes each IP family if they differ", () => {
  assert.equal(textWith(false).match(/^a new connection /gm)?.length, 2);
  assert.match(textWith(false), /fd00::1 {2}left out/);
});
