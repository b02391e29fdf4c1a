/** Laws that hold between all reports about a service. `FUZZ_RUNS` sets the number of scenes, and `PROPERTY_SEED` selects them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Health, healthOf, worstOf } from "../../../src/cli/common/health.ts";
import { healthOfForecast } from "../../../src/cli/inspect/forecast.ts";
import { reportNamespace } from "../../../src/cli/inspect/namespace-report.ts";
import { readServices } from "../../../src/cli/inspect/services/service-rows.ts";
import type { Kubectl } from "../../../src/cli/kubectl.ts";
import { sumFacts } from "../../../src/http/metrics/import-sums.ts";
import { buildOverview } from "../../../src/http/page/overview.ts";
import { STATE_NAMES } from "../../../src/http/status/service-states.ts";
import { buildStatus } from "../../../src/http/status/status.ts";
import type { StatusDocument } from "../../../src/http/status/status-text.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { isDraining } from "../../../src/model/record.ts";
import { foldProblems } from "../../../src/problems/causes.ts";
import { listCutOffs, summarizeContext, viewContexts } from "../../../src/problems/contexts/context-views.ts";
import type { Problem } from "../../../src/problems/problem.ts";
import { listRows } from "../../../src/resolve/forecast/forecast-text.ts";
import { attachedObject } from "../../../src/resolve/report/attachment-report.ts";
import { importedEndpointsCondition } from "../../../src/resolve/report/endpoints-condition.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { partsOf, routesOf } from "../../../src/resolve/traffic/routes.ts";
import { apiWith } from "../../cli/common/fake-api.ts";
import * as fc from "../../support/fast-check.ts";
import { CART, EAST } from "../builders.ts";
import { planReachable } from "../reach.ts";
import { CLUSTERS, type Scene, SceneDaemon, scenes } from "./scenes.ts";

const SCENE_COUNT = Number(process.env.FUZZ_RUNS ?? 5_000);
const OUTAGES: readonly string[] = ["NothingReady", "NoReachableEndpoint", "AttachedServiceDown"];

interface Reports {
  readonly daemon: SceneDaemon;
  readonly status: StatusDocument;
  /** The problems of the import, and those of the attached Service. */
  readonly problems: readonly Problem[];
  readonly ofAttached: readonly Problem[];
}

/** A law returns true for a scene to which its main case applies, so that the test fails if the scenes no longer reach that case. */
const LAWS: Readonly<Record<string, (reports: Reports) => boolean | Promise<boolean>>> = {
  "a problem is critical if clients get only failed pods, and is not if they get only working ones"(reports) {
    const { daemon, problems } = reports;
    return !daemon.scene.hasFailedWrite && judgeByPods(daemon, daemon.imported, problems);
  },

  "the same holds for an attached Service"({ daemon, ofAttached }) {
    // Working local pods are a critical problem if another cluster is the primary.
    const problems = ofAttached.filter(({ code }) => code !== "SecondPrimary");
    return daemon.view !== undefined && judgeByPods(daemon, daemon.view, problems);
  },

  "moved traffic has a cause in status, explain, the condition and the policy"({ daemon, status }) {
    const { hasMoved, traffic } = status.imports[0]!;
    if (!hasMoved) return false;
    const namesCluster = new RegExp(`(because|;) .*(${CLUSTERS.join("|")})`);
    assert.match(`; ${traffic!.because}`, namesCluster);
    assert.match(
      explain(daemon.imported)
        .places.map(({ because }) => `; ${because}`)
        .join(""),
      namesCluster,
    );
    assert.match(importedEndpointsCondition(daemon.imported, false).message, namesCluster);
    for (const { active } of daemon.policy()?.services ?? []) assert.match(active, namesCluster);
    return true;
  },

  "nothing has moved while all clusters and pods work"({ daemon, status }) {
    const { pods, policy } = daemon.scene;
    const isHealthy =
      Object.values(pods).every((letters) => letters === undefined || letters === "RR") &&
      CLUSTERS.every((cluster) => daemon.standingOf(cluster) === "ok");
    if (!isHealthy) return false;
    assert.ok(!status.imports[0]!.hasMoved, `with the policy ${policy}`);
    return true;
  },

  "the condition has the code and the message of a critical problem, and is false in an outage"(reports) {
    const { daemon, problems } = reports;
    if (daemon.scene.hasFailedWrite) return false;
    const { status, reason, message } = importedEndpointsCondition(daemon.imported, false);
    const codes: readonly string[] = problems.map(({ code }) => code);
    assert.equal(status === "False", isDown(problems) || codes.includes("NodeLocalElsewhere"));
    assert.ok(reason === "EndpointsReady" || codes.includes(reason), reason);
    const critical = problems.filter(({ severity }) => severity === "critical");
    for (const problem of critical) {
      assert.equal(reason, problem.code);
      assert.ok(message.includes(problem.message), message);
    }
    return critical.length > 0;
  },

  async "a viewer gets the administrator's exit status for an import"({ daemon, problems }) {
    const api = apiWith({ ...NO_OBJECTS, serviceimports: { items: [daemon.serviceImport()] } });
    const { health } = await reportNamespace({ api } as Kubectl, "shop");
    // Without a policy, no object has this warning.
    assert.equal(health, worstHealthOf(problems.filter(({ code }) => code !== "SharesFarOff")));
    return health === "critical";
  },

  "the metrics count the problems of status, and have a state with an alert for each"({ daemon, problems }) {
    const sums = sumFacts(daemon.facts().imports);
    const counted = sums.problems.samples.map(([{ code }]) => code);
    assert.deepEqual(new Set(counted), new Set(problems.map(({ code }) => code)));
    const states = sums.services.map(([{ state }]) => state);
    // Traffic is frozen only during an isolation, which has its own alert.
    const health = worstHealthOf(problems.filter(({ effect }) => effect !== "frozen"));
    assert.equal(states.includes("critical") || states.includes("nothing_ready"), health === "critical");
    assert.ok(health === "ok" || states.some((state) => state !== "drained" && state !== "moved"), health);
    return health !== "ok";
  },

  async "services and the page have the same row, which fails with a critical problem"(reports) {
    const { daemon, status, problems, ofAttached } = reports;
    const { state } = readServices(status, undefined).rows.get(CART)!;
    const isFailing = state === "noEndpoints" || state === "failing";
    if (worstHealthOf(problems) === "critical") assert.ok(isFailing, state);
    if (isFailing) assert.equal(worstHealthOf([...problems, ...ofAttached]), "critical");
    const { services } = await buildOverview(daemon.facts(), { search: "", offset: 0, limit: 5 });
    if (daemon.attachment === undefined) assert.equal(services[0]!.state.toLowerCase(), STATE_NAMES[state]);
    return isFailing;
  },

  "a policy reports NothingReady exactly if status does"({ daemon, problems }) {
    const policy = daemon.policy();
    if (!policy?.matched || daemon.scene.hasFailedWrite) return false;
    const hasNothing = problems.some(({ code }) => code === "NothingReady");
    assert.equal(policy.conditions.at(-1)!.reason === "NothingReady", hasNothing);
    return hasNothing;
  },

  "a forecast that changes nothing has the outages of status"({ daemon, problems, ofAttached }) {
    if (daemon.scene.hasFailedWrite) return false;
    const { already = [] } = daemon.forecast([]);
    const outages = already.filter(({ kind }) => kind === "nothing");
    assert.equal(
      outages.some(({ isAttached }) => !isAttached),
      isDown(problems),
    );
    assert.equal(
      outages.some(({ isAttached }) => isAttached),
      isDown(ofAttached),
    );
    return outages.length > 0;
  },

  "a forecast calls no present outage new"({ daemon, problems, ofAttached }) {
    // One of two ports can still be lost.
    if (daemon.scene.feature === "twoPorts" || !isDown(problems)) return false;
    if (daemon.view !== undefined && !isDown(ofAttached)) return false;
    for (const name of CLUSTERS) {
      const forecast = { without: [name], ...daemon.forecast([{ kind: "cluster", name }]) };
      const texts = listRows(forecast).map(({ text }) => text);
      assert.notEqual(healthOfForecast(forecast), "critical", `Without ${name}: ${texts.join("\n")}`);
    }
    return true;
  },

  "the view of all contexts keeps each problem, and calls a cluster cut off only if it has lost all peers"({
    daemon,
    status,
  }) {
    const isAnyLost = CLUSTERS.some((cluster) => isLost(daemon, cluster));
    if (!isAnyLost && daemon.scene.feature !== "primary") return false;
    const peers = CLUSTERS.slice(1).map((self) => new SceneDaemon(seenFrom(self, daemon), self));
    const summaries = [status, ...peers.map((peer) => buildStatus(peer.facts()))].map((each) =>
      summarizeContext(each.self.cluster, each),
    );
    const views = viewContexts(summaries);
    const listCodes = (all: typeof views) => all.get(EAST)!.problems.map(({ code }) => code);
    assert.deepEqual(listCodes(viewContexts(summaries.toReversed())), listCodes(views));
    for (const { context, problems } of summaries) {
      const incidents = foldProblems(views.get(context)!.problems, context);
      const shown = incidents.flatMap(({ causes, consequences }) => [...causes, ...consequences]);
      for (const { code, object } of problems)
        assert.ok(
          shown.some((each) => each.code === code && each.object === object),
          `${context}: ${code}`,
        );
      if (worstHealthOf(problems) === "critical") assert.equal(worstHealthOf(incidents), "critical");
    }
    const isCutOff = CLUSTERS.slice(1).every((cluster) => isLost(daemon, cluster));
    assert.deepEqual(
      listCutOffs(views).map(({ object }) => object),
      isCutOff ? [EAST] : [],
    );
    return isCutOff;
  },

  "no message has a line break, or says the same twice"({ status }) {
    for (const { message } of status.problems) {
      assert.doesNotMatch(message, /\n|undefined| {2}/);
      const parts = message.split(/[;.] /);
      assert.deepEqual(parts, [...new Set(parts)]);
    }
    return status.problems.length > 0;
  },
};

const NO_OBJECTS = Object.fromEntries(
  ["serviceexports", "failoverpolicies", "services", "endpointslices"].map((kind) => [kind, { items: [] }]),
);

function isLost(daemon: SceneDaemon, cluster: ClusterId): boolean {
  return ["lost", "expired"].includes(daemon.standingOf(cluster));
}

/** The scene for a peer of east. Only links of east are broken, so the peer has lost east if east has lost the peer. */
function seenFrom(peer: ClusterId, east: SceneDaemon): Scene {
  const standings = CLUSTERS.map((cluster) => {
    if (cluster === EAST && isLost(east, peer)) return [cluster, east.standingOf(peer)];
    return [cluster, isLost(east, cluster) ? "ok" : east.standingOf(cluster)];
  });
  return { ...east.scene, standings: Object.fromEntries(standings), attached: undefined };
}

function isDown(problems: readonly Problem[]): boolean {
  return problems.some(({ code }) => OUTAGES.includes(code));
}

function worstHealthOf(problems: readonly Pick<Problem, "severity">[]): Health {
  return worstOf(problems.map(healthOf));
}

/** Compares the problems with the pods that clients get. @returns whether all pods of some port have failed */
function judgeByPods(daemon: SceneDaemon, imported: ImportedService, problems: readonly Problem[]): boolean {
  const { policy, feature, isHeadless } = daemon.scene;
  const stateOf = (address: string): "works" | "fails" | "unknown" => {
    const { cluster, letter } = daemon.podAt(address);
    const standing = daemon.standingOf(cluster);
    // The user has asked for frozen traffic, and a NetworkPolicy may block only the daemon from local pods.
    if (standing === "lost" && policy === "freeze") return "unknown";
    if (["lost", "expired", "brokenPath"].includes(standing)) return "fails";
    if (letter === "U" || (letter === "S" && cluster === daemon.self)) return "unknown";
    // The clients of a node-local pod fail with its node.
    if (letter === "N" && feature === "nodeLocal" && !isHeadless) return "unknown";
    return "NFS".includes(letter) ? "fails" : "works";
  };
  const byPort = listAddresses(imported).flatMap((addresses) =>
    addresses.length > 0 ? [addresses.map(stateOf)] : [],
  );
  const isNodeLocalElsewhere = problems.some(({ code }) => code === "NodeLocalElsewhere");
  const hasFailedPort = byPort.some((states) => states.every((state) => state === "fails"));
  // SRV records can have other pods, and gRPC clients use all pods of a cluster of which the slices list only a share.
  const hasOtherClients =
    (isHeadless && feature === "twoPorts") ||
    routesOf(imported)
      .flatMap(partsOf)
      .some(({ meantRatio = 0, chosen, ready }) => meantRatio > 0 && chosen < ready);
  const health = worstHealthOf(problems);
  const text = JSON.stringify({ byPort, problems });
  if (byPort.length === 0) assert.ok(isDown(problems) || isNodeLocalElsewhere, text);
  else if (hasFailedPort) assert.ok(isDown(problems), text);
  else if (byPort.flat().includes("fails")) assert.notEqual(health, "ok", text);
  else if (!byPort.flat().includes("unknown") && !hasOtherClients) assert.notEqual(health, "critical", text);
  return hasFailedPort;
}

/** The addresses that the name has, or that kube-proxy uses for each port. */
function listAddresses(imported: ImportedService): readonly (readonly string[])[] {
  if (imported.type === "Headless")
    return [
      imported.clusters.flatMap(({ endpoints }) =>
        endpoints.flatMap(({ listed, endpoint }) => (listed ? endpoint.address : [])),
      ),
    ];
  const slices = planReachable(imported);
  return imported.ports.map(({ name }) => {
    const endpoints = slices.flatMap((each) =>
      each.ports.some((port) => port.name === name) ? each.endpoints : [],
    );
    const ready = endpoints.filter((each) => each.ready);
    return (ready.length > 0 ? ready : endpoints.filter(isDraining)).map(({ endpoint }) => endpoint.address);
  });
}

function readReports(daemon: SceneDaemon): Reports {
  const status = buildStatus(daemon.facts());
  const problemsOf = (name: string) => status.problems.filter(({ object }) => object === name);
  return { daemon, status, problems: problemsOf(CART), ofAttached: problemsOf(attachedObject(CART)) };
}

test("all reports about a service agree", async (context) => {
  const counts = new Map(Object.keys(LAWS).map((name) => [name, 0]));
  const property = fc.asyncProperty(scenes, async (scene) => {
    const reports = readReports(new SceneDaemon(scene));
    for (const [name, law] of Object.entries(LAWS)) {
      try {
        if (await law(reports)) counts.set(name, counts.get(name)! + 1);
      } catch (cause) {
        throw new Error(`This law does not hold: ${name}`, { cause });
      }
    }
  });
  await fc.assert(property, { numRuns: SCENE_COUNT });
  for (const [name, count] of counts) {
    context.diagnostic(`${count} scenes: ${name}`);
    assert.ok(count > 0, `No scene has tested that ${name}`);
  }
});
