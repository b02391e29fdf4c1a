import assert from "node:assert/strict";
import { test } from "node:test";
import { listEndangered } from "../../../src/cli/inspect/forecast.ts";
import { buildOverview } from "../../../src/http/page/overview.ts";
import type { Finding } from "../../../src/model/health.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { forecastOf } from "../../../src/resolve/forecast/forecast.ts";
import { forecastText } from "../../../src/resolve/forecast/forecast-text.ts";
import { attachedConsequences } from "../../../src/resolve/forecast/loss-forecast.ts";
import { forecastNames } from "../../../src/resolve/forecast/names-forecast.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { withListedPods } from "../../../src/resolve/report/explain/listed-pods.ts";
import type { LostPart } from "../../../src/resolve/report/losses.ts";
import { reportAttachment } from "../../../src/resolve/report/report-attachment.ts";
import { resolveService } from "../../../src/resolve/resolve.ts";
import { facts } from "../../http/facts.ts";
import {
  CART,
  EAST,
  HTTP,
  makeEndpoint,
  makeInput,
  makeState,
  presentOf,
  WEST,
  wishes,
} from "../builders.ts";
import { following, promotionOf } from "../term-builders.ts";
import { cart, describe } from "./fixture.ts";

const OWN = makeEndpoint("10.1.0.1", { hostname: "db-0" });
const REMOTE = makeEndpoint("10.2.0.1", { hostname: "db-1", zone: "eu-b" });
const EXPORTS = [
  makeState(EAST, { type: "Headless" }, [OWN]),
  makeState(WEST, { type: "Headless" }, [REMOTE]),
];
const DB = cart({
  isHeadless: true,
  ownEndpoints: [OWN],
  request: { kind: "valid", import: CART, mode: "all-pods" },
});

function predict(loss: LostPart, attached = DB): readonly string[] {
  const input = makeInput(EXPORTS);
  const forecast = [[attached], resolveService(input)!, presentOf(input), [loss]] as const;
  return [
    ...attachedConsequences(...forecast).flatMap(({ kind }) => (kind === "same" ? [] : kind)),
    ...forecastNames(...forecast).map(({ message }) => message),
  ];
}

test("forecastNames keeps the pods of a lost or drained cluster listed, and predicts no move of their traffic", () => {
  assert.deepEqual(predict({ cluster: WEST }), [
    "it would keep listing the failed pods of west (db-1), so connections to its own name could fail",
  ]);
  assert.deepEqual(predict({ cluster: WEST, change: "drain" }), [
    "it would keep listing the drained pods of west (db-1), so they would keep their traffic",
  ]);
  assert.equal(predict({ cluster: WEST }, { ...DB, ownEndpoints: [] })[0], "nothing");
});

test("forecastNames lists the names that a removed export or a lost zone takes away, but no running local pod", () => {
  const removed = ["moved", "db-1 of west would no longer resolve"];
  assert.deepEqual(predict({ cluster: WEST, change: "removal" }), removed);
  assert.deepEqual(predict({ cluster: WEST, zone: "eu-b" }), removed);
  assert.doesNotMatch(predict({ cluster: EAST, change: "removal" }).join(), /resolve/);
});

test("a forecast names a port whose listed pods would all be dead, and no port that keeps a working pod", () => {
  const ports = [HTTP, { name: "back", protocol: "TCP", port: 81 }] as const;
  const record = { type: "Headless", ports } as const;
  const input = makeInput([makeState(EAST, record, [OWN]), makeState(WEST, record, [{ ...REMOTE, ports }])]);
  const endangeredBy = (loss: LostPart) => {
    const attached = attachedConsequences([{ ...DB, ports }], resolveService(input)!, presentOf(input), [
      loss,
    ]);
    return listEndangered({ without: [WEST], ...forecastOf(new Map(), attached) });
  };
  assert.deepEqual(endangeredBy({ cluster: WEST }), ["port back of Service shop/cart"]);
  assert.deepEqual(endangeredBy({ cluster: WEST, change: "drain" }), []);
});

test("attachImport gives a standby's pods no names with all-pods, and reports the local pods of a standby", () => {
  const withPrimary = (cluster: ClusterId) =>
    describe(DB, EXPORTS, { terms: following(promotionOf(cluster, 1)) });
  assert.equal(withPrimary(EAST), "traffic goes to east");
  assert.match(withPrimary(WEST), /^traffic goes to east 50 %, west 50 %\nSecondPrimary: /);
});

test("attachImport reports a listed pod that is silent, but not one that only waits for its hold", () => {
  const withFinding = (finding: Finding) => {
    const healthIn = (cluster: ClusterId) => (cluster === WEST ? { findingsOf: () => [finding] } : {});
    return describe(DB, EXPORTS, { failover: wishes({ healthIn }) });
  };
  assert.match(withFinding({ cause: "silent" }), /FailedPodsListed/);
  assert.doesNotMatch(withFinding({ cause: "silent", isRecovering: true }), /FailedPodsListed/);
});

test("the page does not call the remote pods of all-pods a failover", async () => {
  const imported = resolveService(makeInput(EXPORTS));
  const report = reportAttachment(CART, DB.request, imported, attachImport(DB, imported, EAST));
  const { services } = await buildOverview(facts({ attached: [report] }), {
    search: "",
    offset: 0,
    limit: 1,
  });
  assert.partialDeepStrictEqual(services, [{ state: "Normal" }]);
});

test("withListedPods mentions the name of a drained pod only if it has one", () => {
  const drain = { kind: "draining", reason: "" } as const;
  const west = makeState(WEST, { type: "Headless", drain }, [REMOTE, makeEndpoint("10.2.0.2")]);
  const imported = resolveService(makeInput([EXPORTS[0]!, west]))!;
  const { clusters } = withListedPods(explain(imported), [attachImport(DB, imported, EAST).view!]);
  const { endpoints } = clusters.find(({ cluster }) => cluster === WEST)!;
  assert.deepEqual(
    endpoints.map(({ because }) => because.split("; ").at(-1)),
    ["Service shop/cart still lists it, with its name", "Service shop/cart still lists it"],
  );
});

test("attachImport reports no missing endpoints of another network that has none", () => {
  const expired = { ...makeState(WEST, {}, []), backingPods: { ready: 1, total: 1 } };
  assert.equal(describe(DB, [EXPORTS[0]!, expired]), "traffic goes to east");
});

test("forecastText counts an attached Service that would lose only a port", () => {
  const lost = { kind: "nothing", service: CART, import: CART, ports: ["back"], clusters: [WEST] } as const;
  const forecast = { without: [WEST], services: 1, nothing: [], lastResort: [], moved: [], ports: [lost] };
  assert.match(forecastText(forecast), /of 1 service: .*, 1 would lose a port, .*, 0 would not change\n/);
});
