import assert from "node:assert/strict";
import { test } from "node:test";
import { createMetrics } from "../../../src/http/metrics/metrics.ts";
import type { MemberRecord } from "../../../src/model/member.ts";
import { ALERTS } from "../../deploy/alerts.ts";
import { DASHBOARD_QUERIES } from "../../deploy/dashboard-queries.ts";
import { counters, gauges, member } from "../../http/facts.ts";
import { ALERT_CASES, type AlertCase, HEALTHY, type Series } from "./alert-cases.ts";
import { assertAccepted, assertRuleTests, onlyFired, promtool } from "./promtool.ts";

function scraped(labels: string, series: Series): readonly object[] {
  return Object.entries(series)
    .filter(([, values]) => values !== "")
    .map(([metric, values]) => {
      const [name, own = "}"] = metric.split(/(?<=^\w+)\{/);
      return { series: `${name}{job="causeway-system/causeway",${labels},${own}`, values };
    });
}

function firstFires([name, minute, summary, labels]: NonNullable<AlertCase["fires"]>): readonly object[] {
  const rule = ALERTS.find(({ alert }) => alert === `Causeway${name}`) ?? assert.fail(name);
  const expected = {
    exp_labels: { cluster: "east", severity: rule.labels.severity, ...labels },
    exp_annotations: { ...rule.annotations, summary },
  };
  return [
    { alertname: rule.alert, eval_time: `${minute - 1}m`, exp_alerts: [] },
    { alertname: rule.alert, eval_time: `${minute}m`, exp_alerts: [expected] },
  ];
}

function toRuleTest({ title, series, isOneReplica, minutes = 12, fires }: AlertCase): object {
  return {
    name: title,
    input_series: [
      ...scraped('cluster="east",pod="a"', { ...HEALTHY, ...series }),
      ...scraped('cluster="east",pod="b"', { ...HEALTHY, ...(!isOneReplica && series) }),
      ...scraped('cluster="west",pod="a"', HEALTHY),
    ],
    alert_rule_test: fires ? firstFires(fires) : [],
    promql_expr_test: [onlyFired(Math.max(minutes, fires?.[1] ?? 0), fires ? [fires[0]] : [])],
  };
}

test("each alert fires in its failure, not a minute early, and in no other case", () => {
  const tested = ALERT_CASES.map(({ fires }) => `Causeway${fires?.[0] ?? "Watchdog"}`);
  assert.deepEqual(new Set(tested), new Set(ALERTS.map(({ alert }) => alert)));
  for (const [minutes, cases] of Map.groupBy(ALERT_CASES, ({ stepMinutes = 1 }) => stepMinutes))
    assertRuleTests(`${minutes}m`, cases.map(toRuleTest));
});

test("each named service has an alert of its own, and the other services share one", () => {
  const failed = (name: string) =>
    `causeway_service_state{service_namespace="shop",service_name="${name}",state="nothing_ready"}`;
  const series = {
    [failed("cart")]: "1x15",
    [failed("orders")]: "_x5 1x10",
    'causeway_imports{state="nothing_ready",type="Headless"}': "1x4 2x4 9x5",
  };
  const firing = (minute: number, ...names: readonly string[]) => ({
    expr: 'count by (service_name) (ALERTS{alertname="CausewayServiceHasNobody",alertstate="firing"})',
    eval_time: `${minute}m`,
    exp_samples: names.map((name) => ({ labels: name ? `{service_name="${name}"}` : "{}", value: 1 })),
  });
  assertRuleTests("1m", [
    {
      input_series: ["a", "b"].flatMap((pod) => scraped(`namespace="causeway-system",pod="${pod}"`, series)),
      promql_expr_test: [firing(6, "cart"), firing(11, "cart", "orders"), firing(12, "cart", "orders", "")],
    },
  ]);
});

/** The alert for each state of a service, with the further labels of its series, and its waiting time. */
const SERVICE_ALERTS = [
  ["ServiceHasNobody", 'state="nothing_ready"', 2],
  ["Problem", 'state="critical",code="NoReachableEndpoint"', 2],
  ["OnLastResort", 'state="last_resort"', 8],
  ["EndpointsLeftOut", 'state="endpoints_left_out",peer="west"', 10],
  ["ServiceFailedOver", 'state="failed_over"', 60],
  ["Warning", 'state="warning",code="NoService"', 60],
] as const;

/** A short interval, and the defaults of kube-prometheus and of Prometheus. */
const INTERVALS_SECONDS = [15, 30, 60];

/** The series of a healthy daemon that reports a state of shop/cart at the seconds for which `hasState` is true. */
function scrapedCart(
  state: string,
  intervalSeconds: number,
  minutes: number,
  hasState: (second: number) => boolean,
): readonly object[] {
  const seconds = Array.from(
    { length: (60 * minutes) / intervalSeconds + 1 },
    (_, at) => at * intervalSeconds,
  );
  return scraped('pod="a"', {
    up: `1x${seconds.length}`,
    [`causeway_service_state{service_namespace="shop",service_name="cart",${state}}`]: seconds
      .map((second) => (hasState(second) ? "1" : "stale"))
      .join(" "),
  });
}

function expectValue(expr: string, minute: number, value: number): object {
  return {
    expr: `sum(${expr}) or vector(0)`,
    eval_time: `${minute}m`,
    exp_samples: [{ labels: "{}", value }],
  };
}

/** The service fails for `bad` seconds and works for `good` seconds, until 15 minutes after the alert's waiting time. */
function flapTest(
  [alert, state, waitMinutes]: (typeof SERVICE_ALERTS)[number],
  interval: number,
  bad: number,
  good: number,
): object {
  const end = waitMinutes + 15;
  const hasState = (second: number) => second < 60 * end && second % (bad + good) < bad;
  const firing = `ALERTS{alertname="Causeway${alert}",alertstate="firing",namespace="shop"}`;
  return {
    name: `${alert}: ${bad} s of ${bad + good} s, scraped every ${interval} s`,
    input_series: scrapedCart(state, interval, end + 4, hasState),
    promql_expr_test: [
      expectValue(firing, end, 1),
      expectValue(`changes((sum(${firing}) or vector(0))[${end}m:${interval}s])`, end, 1),
      expectValue(firing, end + 4, 0),
    ],
  };
}

test("a service that flaps raises one continuous alert, which ends within four minutes of its recovery", () => {
  assertRuleTests(
    "30s",
    SERVICE_ALERTS.map((alert) => flapTest(alert, 30, 90, 30)),
  );
  const rhythms = [
    [90, 30],
    [60, 60],
    [150, 30],
    [120, 120],
  ] as const;
  for (const interval of INTERVALS_SECONDS)
    assertRuleTests(
      `${interval}s`,
      rhythms.map(([bad, good]) => flapTest(SERVICE_ALERTS[0], interval, bad, good)),
    );
});

test("a single outage of 60 s raises no alert, even if a scrape sees its first and its last moment", () => {
  for (const interval of INTERVALS_SECONDS) {
    const lastSecond = interval < 60 ? 120 : 119;
    const tests = SERVICE_ALERTS.map(([alert, state]) => ({
      name: `${alert}, scraped every ${interval} s`,
      input_series: scrapedCart(state, interval, 15, (second) => second >= 60 && second <= lastSecond),
      promql_expr_test: [onlyFired(15, [])],
    }));
    assertRuleTests(`${interval}s`, tests);
  }
});

test("a rollout raises no alert: terminating pods serve for 4 minutes, or four daemons start one after the other", () => {
  const starting = (at: number) =>
    scraped(`pod="p${at}"`, {
      up: "1x30",
      'causeway_problems{code="DnsNotSynced",severity="critical"}': `_x${2 * at + 1} 1 stale`,
    });
  assertRuleTests(
    "30s",
    [
      { name: "service", input_series: scrapedCart('state="last_resort"', 30, 15, (second) => second < 240) },
      { name: "daemon", input_series: [0, 1, 2, 3].flatMap(starting) },
    ].map((each) => ({ ...each, promql_expr_test: [onlyFired(15, [])] })),
  );
});

test("a Prometheus without the label cluster tells daemons that are down from missing ones", () => {
  const after = (up: string) => scraped('pod="a"', { up, causeway_build_info: "1 stale" });
  assertRuleTests("1m", [
    { name: "down", input_series: after("1 0x5"), promql_expr_test: [onlyFired(5, ["DaemonDown"])] },
    { name: "deleted", input_series: after("1 stale"), promql_expr_test: [onlyFired(5, ["Absent"])] },
    { name: "never scraped", promql_expr_test: [onlyFired(5, ["Absent"])] },
  ]);
});

test("promtool accepts the queries of the dashboards", () => {
  const rules = DASHBOARD_QUERIES.map((expr, at) => ({ record: `query_${at}`, expr }));
  assertAccepted("check", { groups: [{ name: "dashboards", rules }] });
});

test("promtool accepts the metrics, also with quotes in the version of a peer", async () => {
  const record = { softwareVersion: '1"} 1 \\', region: "eu", network: "" } as MemberRecord;
  const facts = gauges({ members: [member("west", { record })] });
  const { text } = await createMetrics(() => ({ facts, counters: counters() })).render();
  assert.ok(text.includes(String.raw`causeway_peer_info{peer="west",version="1\"} 1 \\",`));
  // Three gauges of prom-client have the names of counters. They stay, because they are released.
  const complaints = promtool(["check", "metrics"], text).stderr.replace(
    /^nodejs_active_\w+_total .*\n/gm,
    "",
  );
  assert.equal(complaints, "");
});
