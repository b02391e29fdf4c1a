/**
 * Requests pass through real Envoys: as the sidecars of an istiod in each cluster, and as a plain client of the daemon's xDS
 * server. Each test also runs alone. Those without ServiceEntries must come first.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, type TestContext, test } from "node:test";
import type { CaseResult } from "../../../src/cli/verify/cases.ts";
import { XDS_PORT, type XdsReport } from "../../../src/model/network/xds.ts";
import { ORDERS } from "../install/user.ts";
import { unplug } from "../support/packets.ts";
import { daemonPids, pauseProcesses } from "../support/pod-processes.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { setPeerAuthentication } from "./envoy/mesh.ts";
import { type Flows, Requests } from "./envoy/requests.ts";
import {
  curl,
  east,
  MESHED,
  openShop,
  plainPodOf,
  preferWest,
  requestSidecar,
  SERVICE_PORTS,
  type Service,
  shell,
  west,
  writeServiceEntries,
} from "./envoy/shop.ts";
import { untilPasses } from "./pages.ts";

/** The listener of deploy/examples/envoy/bootstrap.yaml. */
const PLAIN_ENVOY = "http://127.0.0.1:8080/";
const PLAIN_ENVOY_FLOWS: Flows = {
  "plain Envoy, HTTP/1.1": { kind: "openHttp1", url: PLAIN_ENVOY },
  "plain Envoy, HTTP/2": { kind: "openHttp2", url: PLAIN_ENVOY },
};
const NOTICE = /clients with sidecars .*may stay with the old cluster/;

let shop: AsyncDisposable | undefined;
before(async () => {
  shop = await openShop();
});
after(() => shop?.[Symbol.asyncDispose]());

function urlOf(service: Service, port: keyof typeof SERVICE_PORTS): string {
  return `http://${service}.shop.svc.clusterset.local:${SERVICE_PORTS[port]}/`;
}

/** Starts all clients of a service. Those with a sidecar use the ports that demand mutual TLS. */
function startClients(service: Service): Requests {
  return new Requests(east, {
    [MESHED]: {
      "sidecar, HTTP/1.1": { kind: "openHttp1", url: urlOf(service, "http1") },
      "sidecar, HTTP/2": { kind: "openHttp2", url: urlOf(service, "http2") },
    },
    [plainPodOf(service)]: {
      ...PLAIN_ENVOY_FLOWS,
      "no proxy": { kind: "newConnections", url: urlOf(service, "open") },
    },
  });
}

/** Waits until all flows have moved on their open connections, and prints how long that took. */
async function expectMove(
  t: TestContext,
  requests: Requests,
  to: TestCluster,
  sinceMs: number,
): Promise<void> {
  await requests.untilServedBy(to);
  t.diagnostic(requests.describeMove(sinceMs, to));
  requests.assertHttp2StayedOpen(sinceMs);
}

/** Runs a command of `causeway` that may report problems by the exit status 1 or 2. */
function causeway(command: string): Promise<string> {
  return shell.run(`causeway ${command} || [ $? -lt 3 ]`);
}

function promote({ id }: TestCluster): Promise<string> {
  return shell.run(`causeway promote shop/ledger --to ${id} --contexts east,west`);
}

async function verify(mode: "STRICT" | "PERMISSIVE", flags: string): Promise<readonly CaseResult[]> {
  for (const each of [east, west]) await setPeerAuthentication(each, "default", { mtls: { mode } });
  const output = await causeway(`verify --contexts east,west -n shop -o json ${flags}`);
  return (JSON.parse(output) as { cases: CaseResult[] }).cases;
}

async function readDaemonStatus(pod: string): Promise<{ readonly xds: XdsReport }> {
  const forward = east.kubectl.start(`-n causeway-system port-forward ${pod} :8310`);
  try {
    const [line] = await once(forward.stdout!, "data", { signal: AbortSignal.timeout(30_000) });
    const response = await fetch(`http://${/127\.0\.0\.1:\d+/.exec(String(line))![0]}/status`);
    return (await response.json()) as { xds: XdsReport };
  } finally {
    forward.kill();
  }
}

/** Drops the packets of a pod's open connection to the xDS server, as a power loss of that replica would. New connections work. */
async function silenceXdsConnection(pod: string): Promise<AsyncDisposable> {
  const inPod = (command: string) => east.kubectl.ok(`-n shop exec ${pod} -c app -- ${command}`);
  const connections = await inPod(`ss -Htn state established dport = :${XDS_PORT}`);
  const port =
    /:(\d+)\s+\S+:\d+/.exec(connections)?.[1] ?? assert.fail("Envoy has no connection to the daemon");
  const rule = `INPUT -p tcp --sport ${XDS_PORT} --dport ${port} -j DROP`;
  await inPod(`iptables -w -I ${rule}`);
  return {
    [Symbol.asyncDispose]: async () => {
      await inPod(`iptables -w -D ${rule}`);
    },
  };
}

function assertAllFailed(cases: readonly CaseResult[], cause: RegExp): void {
  assert.equal(cases.length, 2);
  for (const { result, message } of cases) assert.match(`${result}: ${message}`, cause);
}

test("without ServiceEntries, verify names them as the cause of a failed failover", async () => {
  const cases = await verify("PERMISSIVE", "--only failover --timeout 25s");
  assertAllFailed(cases, /^failed: traffic still goes to the pod .*no ServiceEntry.*keeps its connection/);
});

test("without ServiceEntries, verify reports the status with which STRICT refuses a request", async () => {
  const cases = await verify("STRICT", "--only connect --timeout 25s");
  assertAllFailed(cases, /^failed: HTTP status 503.*no ServiceEntry.*STRICT/);
});

test("without ServiceEntries, a sidecar stays with the former primary, and the commands say so", async () => {
  const url = urlOf("ledger", "open");
  const sidecar: Flows = {
    "sidecar, HTTP/1.1": { kind: "newConnections", url },
    "sidecar, HTTP/2": { kind: "openHttp2", url },
  };
  await untilPasses("the first promotion", () => promote(west));
  await untilPasses("kube-proxy to follow", async () =>
    assert.equal(
      await curl(plainPodOf("ledger"), "-H", "connection: close", `${url}[1-20]`),
      "west".repeat(20),
    ),
  );
  using requests = new Requests(east, {
    [MESHED]: sidecar,
    [plainPodOf("ledger")]: { "no proxy": { kind: "newConnections", url } },
  });
  const sinceMs = await requests.untilServedBy(west);
  const outputs = [await promote(east)];
  await requests.untilServedBy(east, ["no proxy"]);
  await requests.untilServedBy(west, Object.keys(sidecar));
  for (const flow of Object.keys(sidecar))
    assert.deepEqual(new Set(requests.clustersSince(sinceMs, flow)), new Set(["west"]));
  outputs.push(await causeway("explain shop/ledger --context east"), await causeway("status --context east"));

  // ServiceEntries free the clients without a restart.
  await writeServiceEntries();
  await requests.untilServedBy(east);
  assert.doesNotMatch(await causeway("status --context east"), NOTICE);
  for (const output of outputs) assert.match(output, NOTICE);
});

test("under STRICT, only a client with a sidecar reaches the servers", async () => {
  await writeServiceEntries();
  const url = urlOf("orders", "http1");
  await untilPasses("a response", async () => assert.equal(await curl(MESHED, url), "west"));
  await assert.rejects(curl(plainPodOf("orders"), url), /reset by peer|Empty reply/);
});

test("open connections follow a drain and its end without a failed request", async (t) => {
  await writeServiceEntries();
  using requests = startClients("orders");
  const sinceMs = await requests.untilServedBy(west);
  {
    await using drain = new AsyncDisposableStack();
    drain.defer(async () => {
      await causeway("undrain west --contexts east,west");
    });
    assert.doesNotMatch(await causeway("drain west --contexts east,west"), NOTICE);
    await expectMove(t, requests, east, sinceMs);
  }
  await expectMove(t, requests, west, Date.now());
  requests.assertHttp2StayedOpen(sinceMs);
  requests.assertNoFailure(sinceMs);
});

test("open connections follow a promotion without a failed request", async (t) => {
  await writeServiceEntries();
  await untilPasses("the first promotion", () => promote(west));
  using requests = startClients("ledger");
  const sinceMs = await requests.untilServedBy(west);
  assert.doesNotMatch(await promote(east), NOTICE);
  await expectMove(t, requests, east, sinceMs);
  requests.assertNoFailure(sinceMs);
});

test("with destination-rule.yaml, errors of the only chosen pod cause no outage", async (t) => {
  await writeServiceEntries();
  const url = urlOf("orders", "http1");
  const rule = "deploy/with/istio/destination-rule.yaml";
  t.after(() => shell.run(`kubectl delete -f ${rule}`, east));
  const expectAfterEjection = (response: string) =>
    untilPasses(`"${response}" after the ejection`, async () => {
      await curl(MESHED, `${url}error?[1-5]`);
      assert.equal(await curl(MESHED, `${url}[1-20]`), response.repeat(20));
      assert.match(
        await requestSidecar("/clusters"),
        /\|90\|\|orders\S+::health_flags::\/failed_outlier_check/,
      );
    });
  await shell.run(`grep -v minHealthPercent ${rule} | kubectl apply -f -`, east);
  await expectAfterEjection("no healthy upstream");
  await shell.run(`kubectl apply --validate=strict -f ${rule}`, east);
  await expectAfterEjection("west");
});

test("with ServiceEntries, verify passes under STRICT", async () => {
  await writeServiceEntries();
  const cases = await verify("STRICT", "--timeout 90s");
  assert.deepEqual(
    cases.filter(({ result }) => result !== "passed"),
    [],
  );
  const takeovers = cases.flatMap(({ message }) => /^(\S+) took over/.exec(message)?.[1] ?? []);
  assert.deepEqual([cases.length, takeovers], [6, ["west", "east"]]);
});

test("/status lists the target of a plain Envoy", async () => {
  await untilPasses("a replica to list the client", async () => {
    const pods = await east.pods("causeway-system", "app.kubernetes.io/name=causeway");
    const statuses = await Promise.all(pods.map(({ metadata }) => readDaemonStatus(metadata.name)));
    const clients = statuses.flatMap(({ xds }) => xds.clients);
    const client = clients.find(({ targets }) => targets.includes(`${ORDERS}:80`));
    assert.match(client?.userAgent ?? assert.fail(JSON.stringify(clients)), /^envoy/);
    assert.equal(client?.rejection, undefined);
  });
});

test("a plain Envoy follows the weights of the clusters", async (t) => {
  const setWeight = (weight: number | null) =>
    east.kubectl.ok("patch csm west --type merge -p", [JSON.stringify({ spec: { weight } })]);
  t.after(() => Promise.all([setWeight(null), preferWest()]));
  await east.kubectl.ok("-n shop delete failoverpolicy orders");
  await setWeight(10);
  // East has the weight 100. Without weights, each of the two pods would get half of the requests.
  await untilPasses("west to get one of eleven requests", async () => {
    const count = (await curl(plainPodOf("orders"), `${PLAIN_ENVOY}[1-110]`)).match(/west/g)?.length ?? 0;
    assert.ok(count >= 8 && count <= 12, `west got ${count} of 110`);
  });
});

test("a plain Envoy follows a drain within 30 s after its connection to the daemon has gone silent", async (t) => {
  const pod = plainPodOf("orders");
  using requests = new Requests(east, { [pod]: PLAIN_ENVOY_FLOWS });
  await requests.untilServedBy(west);
  await using parts = new AsyncDisposableStack();
  parts.use(await silenceXdsConnection(pod));
  const sinceMs = Date.now();
  parts.defer(async () => {
    await causeway("undrain west --contexts east,west");
  });
  await causeway("drain west --contexts east,west");
  await expectMove(t, requests, east, sinceMs);
  assert.ok(Date.now() - sinceMs <= 30_000, `Envoy followed after ${Date.now() - sinceMs} ms`);
});

// A client cannot tell an unplugged node from one without power.
test("open connections work again after a power loss", async (t) => {
  await writeServiceEntries();
  using requests = startClients("orders");
  const sinceMs = await requests.untilServedBy(west);
  await using _off = await unplug(west.facts.nodes);
  await expectMove(t, requests, east, sinceMs);
});

test("a plain Envoy uses the reserve while no daemon runs", async (t) => {
  using requests = new Requests(east, { [plainPodOf("orders")]: PLAIN_ENVOY_FLOWS });
  await requests.untilServedBy(west);
  using _paused = pauseProcesses(await daemonPids(east));
  const sinceMs = Date.now();
  await using _off = await unplug(west.facts.nodes);
  await expectMove(t, requests, east, sinceMs);
});
