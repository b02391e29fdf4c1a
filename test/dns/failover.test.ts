import assert from "node:assert/strict";
import { test } from "node:test";
import dnsPacket from "dns-packet";
import type { FailoverRules } from "../../src/model/failover.ts";
import {
  EAST,
  makeEndpoint,
  makeFacts,
  makeState,
  NORTH,
  resolve,
  WEST,
  wishes,
} from "../resolve/builders.ts";
import { InProcess } from "./in-process.ts";
import { query } from "./wire.ts";

const NAME = "cart.shop.svc.clusterset.local";

/** Serves a service with two pods in east (the cluster that queries), one in west (in the same region) and one in north. */
function serve(dns: FailoverRules["dns"]): InProcess {
  const type = "Headless";
  const states = [
    makeState(EAST, { type }, [makeEndpoint("10.1.0.1"), makeEndpoint("10.1.0.2")]),
    makeState(WEST, { type }, [makeEndpoint("10.2.0.1", { hostname: "cart-0" })]),
    makeState(NORTH, { type }, [makeEndpoint("10.3.0.1")]),
  ];
  const facts = [EAST, WEST].map((cluster) => makeFacts(cluster, { region: "eu" }));
  return InProcess.of([
    resolve(states, { facts, failover: wishes({ rules: { dns, mode: "activePassive" } }) }),
  ]);
}

function ask(server: InProcess, name: string, type: "A" | "SRV"): readonly string[] {
  const { answers = [] } = dnsPacket.decode(server.ask(query(name, type)) ?? assert.fail("no reply"));
  return answers
    .map((answer) => {
      if (answer.type === "A") return answer.data;
      if (answer.type !== "SRV") return answer.type;
      const { priority = 0, weight = 0, port, target } = answer.data;
      return `${priority} ${weight} ${port} ${target.slice(0, -NAME.length - 1)}`;
    })
    .sort();
}

test("a headless name has all ready endpoints and equal SRV records with headless: all and srv: equal", () => {
  const server = serve({ headless: "all", srv: "equal" });
  assert.deepEqual(ask(server, NAME, "A"), ["10.1.0.1", "10.1.0.2", "10.2.0.1", "10.3.0.1"]);
  assert.deepEqual(ask(server, NAME, "SRV"), [
    "0 1 8080 10-1-0-1.east",
    "0 1 8080 10-1-0-2.east",
    "0 1 8080 10-3-0-1.north",
    "0 1 8080 cart-0.west",
  ]);
});

test("a headless name has only the endpoints of the tier with traffic with headless: nearest", () => {
  const server = serve({ headless: "nearest", srv: "equal" });
  assert.deepEqual(ask(server, NAME, "A"), ["10.1.0.1", "10.1.0.2"]);
  assert.deepEqual(ask(server, NAME, "SRV").length, 2);
});

test("SRV records have priorities by tier with srv: tiered, and every target has an address (RFC 2782)", () => {
  const server = serve({ headless: "nearest", srv: "tiered" });
  assert.deepEqual(ask(server, NAME, "A"), ["10.1.0.1", "10.1.0.2"]);
  const records = ask(server, NAME, "SRV");
  assert.deepEqual(records, [
    "0 64000 8080 10-1-0-1.east",
    "0 64000 8080 10-1-0-2.east",
    "1 100 8080 cart-0.west",
    "2 100 8080 10-3-0-1.north",
  ]);
  for (const record of records)
    assert.equal(ask(server, `${record.split(" ")[3]}.${NAME}`, "A").length, 1, record);
});

test("the name of a zone that several regions have lists only the pods in the client's region", () => {
  const record = { type: "Headless", trafficDistribution: "PreferSameZone" } as const;
  const states = [
    makeState(WEST, record, [makeEndpoint("10.2.0.1", { zone: "1" })]),
    makeState(
      NORTH,
      record,
      ["1", "2", "3"].map((zone) => makeEndpoint(`10.3.0.${zone}`, { zone })),
    ),
  ];
  const facts = [EAST, WEST, NORTH].map((id) => makeFacts(id, { region: id === NORTH ? "us" : "eu" }));
  const server = InProcess.of([resolve(states, { facts, nodeZones: ["2"] })]);
  const inZone = (zone: string) => ask(server, `${zone}.prefer._zone.${NAME}`, "A");
  assert.deepEqual(inZone("1"), ["10.2.0.1"]);
  assert.deepEqual(inZone("2"), ask(server, NAME, "A"), "the client's zone has no pods");
  assert.deepEqual(inZone("3"), ["10.3.0.3"], "only the other region has this zone");
});
