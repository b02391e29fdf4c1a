/** Stages the critical situations that the demo can show, and expects the same next step in all reports. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { PROBLEMS, type ProblemCode } from "../../../src/model/problems.ts";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { dig, exportService, unexportService } from "../../daemon/demo-clusters.ts";
import { CRDS, EXPORTS, MEMBERS, SLICES } from "../../daemon/kinds.ts";
import { openPage, startBrowser } from "../monitoring/browser.ts";
import { startUi } from "../monitoring/ui.ts";
import { CONTEXTS, useDemo } from "./demo.ts";
import { cutLinks, deployIn, expectUsedIn, reinstall, restart } from "./primaries.ts";
import { expectSameStep } from "./same-step.ts";

const { demo, folder, kubectl } = await useDemo({
  hasLinks: true,
  settings: { gossip: { heartbeatMs: 3_000 } },
});
const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];

interface Situation {
  readonly code: ProblemCode;
  /** The problem that has the next step, if `code` is only its consequence. */
  readonly cause?: ProblemCode;
  /** The affected service, if `explain` reports the situation. */
  readonly service?: string;
  /** Causes the problem in east. @param undo collects what would disturb later situations */
  stage(undo: AsyncDisposableStack): Promise<unknown>;
}

async function deploy(name: string, clusters = [east, west]): Promise<void> {
  for (const cluster of clusters) deployIn(cluster, name);
  await expectUsedIn(demo.clusters, name, clusters.map(({ id }) => id).join());
}

async function promoteWest(name: string): Promise<void> {
  await deploy(name);
  await expectCommand(`promote shop/${name} --to west ${CONTEXTS}`, 0);
}

async function leave(drainSeconds: number, undo: AsyncDisposableStack): Promise<void> {
  east.api.storage.patch(MEMBERS, { name: "east" }, { spec: { leave: { drainSeconds } } });
  undo.defer(() => void east.api.storage.patch(MEMBERS, { name: "east" }, { spec: { leave: null } }));
}

/** Lets a daemon start with the id and the certificate of west. */
async function runAsWest(cluster: RunningCluster, undo: AsyncDisposableStack): Promise<void> {
  const { id, configFile } = cluster;
  const restartWith = (text: string) => {
    writeFileSync(configFile, text);
    return restart(cluster);
  };
  const settings = readFileSync(configFile, "utf8");
  undo.defer(() => restartWith(settings));
  await restartWith(
    settings.replace(`clusterId: ${id}`, "clusterId: west").replaceAll(`/${id}/tls.`, "/west/tls."),
  );
}

async function failFirstList(undo: AsyncDisposableStack): Promise<void> {
  const resource = "serviceimports.multicluster.x-k8s.io";
  undo.use(east.api.faults.add({ resource, verbs: ["list", "watch"] }, { kind: "answer", code: 500 }));
  await east.daemon.replace();
}

const SITUATIONS: readonly Situation[] = [
  {
    code: "NothingReady",
    service: "shop/empty",
    async stage() {
      await kubectl.ok("-n shop create service clusterip empty --tcp=80");
      exportService(east, "empty");
    },
  },
  {
    code: "AttachedServiceDown",
    service: "shop/front",
    async stage() {
      await kubectl.ok("-n shop create service clusterip front --tcp=80");
      await kubectl.ok(
        "-n shop annotate service front causeway.dev/attach=cart causeway.dev/attach-clusters=north",
      );
    },
  },
  {
    code: "ImportWithdrawn",
    service: "shop/gone",
    async stage(undo) {
      await deploy("gone", [west]);
      unexportService(west, "gone");
      undo.use(setInterval(() => void dig(east, "gone.shop.svc.clusterset.local"), 1_000));
    },
  },
  {
    code: "ImportRefused",
    service: "shop/refused",
    async stage(undo) {
      undo.use(
        east.api.faults.add({ resource: "services", verbs: ["create"] }, { kind: "answer", code: 403 }),
      );
      deployIn(west, "refused");
    },
  },
  {
    code: "WrongEndpoints",
    service: "shop/wrong",
    async stage() {
      await deploy("wrong", [west]);
      const labelSelector = "multicluster.kubernetes.io/service-name=wrong";
      const slice = east.api.storage.list(SLICES, { labelSelector })[0]!;
      const label = "kubernetes.io/service-name";
      const metadata = {
        name: "foreign",
        namespace: "shop",
        labels: { [label]: slice.metadata.labels![label]! },
      };
      east.api.storage.create(SLICES, { ...slice, metadata, endpoints: [{ addresses: ["10.99.0.1"] }] });
    },
  },
  {
    code: "SecondPrimary",
    service: "shop/second",
    async stage() {
      await promoteWest("second");
      await kubectl.ok("-n shop annotate service second causeway.dev/attach=second");
    },
  },
  {
    code: "TermTied",
    service: "shop/tied",
    async stage() {
      await promoteWest("tied");
      const metadata = { annotations: { "causeway.dev/term": "1" } };
      east.api.storage.patch(EXPORTS, { namespace: "shop", name: "tied" }, { metadata });
    },
  },
  {
    code: "PodRangesOverlap",
    service: "shop/overlap",
    async stage(undo) {
      await deploy("overlap", [west]);
      const setRange = (range: string) => {
        for (const { metadata } of east.api.storage.list("nodes"))
          east.api.storage.patch("nodes", metadata, { spec: { podCIDRs: [range] } });
      };
      setRange("10.0.0.0/11");
      undo.defer(() => setRange("10.10.0.0/16"));
    },
  },
  {
    code: "NoReachableEndpoint",
    cause: "PeerSilent",
    service: "shop/ledger",
    async stage(undo) {
      await deploy("ledger", [west]);
      undo.use(cutLinks(folder, "east-west", "east-north"));
    },
  },
  {
    code: "TermForgotten",
    service: "shop/forgotten",
    async stage(undo) {
      await promoteWest("forgotten");
      await kubectl.ok("-n shop wait serviceexport forgotten --for=condition=Primary=False");
      undo.use(cutLinks(folder, "east-west", "east-north"));
      await reinstall(east, kubectl);
    },
  },
  { code: "ClusterLeft", stage: (undo) => leave(0, undo) },
  { code: "DuplicateClusterId", stage: (undo) => runAsWest(north, undo) },
  { code: "ClusterLeaving", stage: (undo) => leave(3_600, undo) },
  { code: "DnsNotSynced", stage: failFirstList },
  { code: "NoSequencer", stage: failFirstList },
  { code: "NotNumbered", stage: (undo) => runAsWest(east, undo) },
  {
    code: "RevocationsLost",
    async stage() {
      east.api.storage.delete(CRDS, { name: "clustersetmembers.causeway.dev" });
      await restart(east);
    },
  },
];

/** By what the demo lacks for them. */
const NOT_STAGED: Readonly<Record<string, readonly ProblemCode[]>> = {
  "pods that can be checked": ["PathBroken", "FailedEndpointsInUse"],
  "a cluster DNS": ["ClusterDnsNotForwarding"],
  "a way for the commands around its API server": ["ApiUnavailable"],
  "a way to break or fill the DNS server": ["DnsSelfCheckFailed", "DnsTableFull"],
  "other keys and certificates": ["KeyStolen", "CertificateExpires"],
  "a zone for outside clients": ["OutsideNoAddress"],
};

test("each critical problem is staged, unless the demo cannot show it", () => {
  const critical = Object.entries(PROBLEMS).flatMap(([code, { severity }]) =>
    severity === "critical" ? code : [],
  );
  const listed = [...SITUATIONS.map(({ code }) => code), ...Object.values(NOT_STAGED).flat()];
  assert.deepEqual(new Set(listed), new Set(critical));
});

test("status, check, explain, the page and the runbook give the same next step", async (t) => {
  await using browser = await startBrowser();
  await using ui = await startUi(demo.kubeconfig, ["east"]);
  await using page = await openPage(browser, ui.url);
  for (const situation of SITUATIONS) {
    const { code, cause = code, service } = situation;
    await t.test(code, async () => {
      await using undo = new AsyncDisposableStack();
      await situation.stage(undo);
      assert.match(await expectSameStep(cause, { context: "east", page, service }), new RegExp(code));
    });
  }
});
