/** Runs all commands that compare contexts on the responses of daemons of 0.14.0. `record-statuses.ts` describes the scenes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { Printer } from "../../../src/cli/common/printer.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import type { Overview } from "../../../src/http/page/overview.ts";
import { outlineOf, SUMMARY_PARTS, shortenStatus } from "../../../src/http/status/status-summary.ts";
import type { StatusDocument } from "../../../src/http/status/status-text.ts";
import type { View } from "../../../src/http/ui/views.ts";
import { isProblemCode } from "../../../src/model/problems.ts";
import type { Problem } from "../../../src/problems/problem.ts";
import { type RecordedResponses, type RecordedStatuses, readRecorded } from "../../released/recorded.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster, readyPod } from "../common/fake-cluster.ts";

const SCENES = readRecorded<RecordedStatuses>("486c504d", "statuses");
const CUT_OFF = "north is cut off, while east and west still reach each other";

interface Scene {
  /** For each cluster that answers: `CODE OBJECT` of each first cause. */
  readonly causes: Readonly<Record<string, readonly string[]>>;
  /** The sentence that names a cut-off cluster. */
  readonly cutOff?: string;
}

const EXPECTED: Readonly<Record<string, Scene>> = {
  cutOff: {
    causes: { east: ["Isolated north"], west: ["Isolated north"], north: ["Isolated north"] },
    cutOff: CUT_OFF,
  },
  dead: { causes: { east: ["PeerSilent north"], west: ["PeerSilent north"] } },
  brokenPath: { causes: { east: ["PathBroken west"], west: [], north: [] } },
  starsWithCutOffTeam: {
    causes: { east: ["Isolated north"], west: [], north: ["Isolated north"], south: [], far: [] },
    cutOff: "north is cut off, while east still reaches other clusters",
  },
  // The clusters of the other star reach each other, which proves nothing about these teams.
  starsWithDeadCentre: {
    causes: { west: ["PeerSilent east"], north: ["PeerSilent east"], south: [], far: [] },
  },
};

/** @returns the option that selects all contexts of the scene */
async function serveScene(t: TestContext, daemons: RecordedStatuses[string]): Promise<string> {
  const cluster = await fakeCluster({});
  t.after(() => cluster[Symbol.asyncDispose]());
  const addresses = new Map<string, string>();
  for (const [id, responses] of Object.entries(daemons)) {
    cluster.answer(new RegExp(`^${id} .*/namespaces/kube-system `), { metadata: { uid: id } });
    cluster.answer(new RegExp(`^${id} .*name=causeway `), { items: [readyPod(id)] });
    if (responses) addresses.set(`pod/${id}`, await serveResponses(t, responses));
  }
  t.mock.method(Kubectl.prototype, "serve", async (args: readonly string[]) => {
    const address = addresses.get(args.find((arg) => arg.startsWith("pod/"))!);
    if (address === undefined) throw new Error("connection refused");
    return { process: { isRunning: true, [Symbol.dispose]: () => {} }, address };
  });
  t.mock.method(Kubectl.prototype, "listContexts", async () => Object.keys(daemons));
  t.mock.method(Kubectl.prototype, "defaultNamespace", async () => "default");
  return `--contexts=${Object.keys(daemons).join()}`;
}

async function serveResponses(t: TestContext, responses: RecordedResponses): Promise<string> {
  const server = createServer(({ url = "" }, response) => {
    const { status = 404, body = "" } = responses[url] ?? responses[url.split("?", 1)[0]!] ?? {};
    response.writeHead(status).end(body);
  }).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function readJson<T>(line: string): Promise<T> {
  return JSON.parse(
    (await causeway(...line.split(" "), "--output=json", "--request-timeout=100s")).stdout,
  ) as T;
}

/** Runs `ui` until `inspect` passes. */
async function withPage(
  t: TestContext,
  contexts: string,
  inspect: (url: string) => Promise<void>,
): Promise<void> {
  const result = t.mock.method(Printer.prototype, "result", async (_: string, { url }: { url: string }) => {
    await eventually("the page has compared the contexts", () => inspect(url));
    process.emit("SIGHUP", "SIGHUP");
  });
  await expectCommand(`ui ${contexts} --port=0`, 0);
  result.mock.restore();
}

async function fetchJson<T>(url: string): Promise<T> {
  return (await (await fetch(url)).json()) as T;
}

type Named = { readonly code: string; readonly object?: string };
type Entry<T> = T & { readonly context: string; readonly health: string; readonly error?: string };
type Finding = Named & { readonly result: string; readonly cause?: Named };

function namesOf(problems: readonly Named[]): readonly string[] {
  return [...new Set(problems.map(({ code, object }) => `${code} ${object}`))].sort();
}

function byContext<T, Value>(
  entries: readonly Entry<T>[],
  read: (entry: Entry<T>) => Value,
): Record<string, Value> {
  return Object.fromEntries(
    entries.flatMap((each) => (each.error === undefined ? [[each.context, read(each)]] : [])),
  );
}

for (const [name, { causes, cutOff }] of Object.entries(EXPECTED))
  test(`status, services, explain, check and ui report the same problems: ${name}`, async (t) => {
    const contexts = await serveScene(t, SCENES[name]!);
    const status = await readJson<{ clusters: Entry<{ problems: Problem[] }>[] }>(`status ${contexts}`);
    const health = byContext(status.clusters, (each) => each.health);
    const problems = byContext(status.clusters, (each) =>
      each.problems.filter(({ severity }) => severity !== "info"),
    );
    const names = byContext(status.clusters, ({ context }) => namesOf(problems[context]!));
    const printed = (await causeway("status", contexts)).stdout;
    assert.deepEqual(
      Array.from(printed.matchAll(/^ {2}[!✗] ([A-Z]\w+ \w+):/gm), ([, cause]) => cause),
      [...new Set(Object.values(causes).flat())],
      printed,
    );

    const services = await readJson<{ contexts: Entry<object>[] }>(`services ${contexts}`);
    assert.deepEqual(
      byContext(services.contexts, (each) => each.health),
      health,
    );

    const check = await readJson<{ clusters: Entry<{ findings: Finding[] }>[] }>(
      `check ${contexts} --only=peers,services`,
    );
    const answering = check.clusters.filter(({ context }) => context in causes);
    const failed = ({ findings }: { readonly findings: readonly Finding[] }) =>
      findings.filter(({ code, result }) => isProblemCode(code) && result !== "info");
    assert.deepEqual(
      byContext(answering, (each) => namesOf(failed(each))),
      names,
    );
    assert.deepEqual(
      byContext(answering, (each) => namesOf(failed(each).map((finding) => finding.cause ?? finding))),
      causes,
    );

    // `explain` reports only what affects its service.
    const explained = new Set<string>();
    for (const service of ["shop/cart", "shop/db"]) {
      type Report = { problems: Problem[]; causes: Problem[] };
      const { clusters } = await readJson<{ clusters: Entry<Report>[] }>(`explain ${service} ${contexts}`);
      for (const each of clusters.filter(({ error }) => error === undefined)) {
        const own = problems[each.context]!.filter(
          (problem) =>
            problem.service === service || (problem.code === "PathBroken" && service === "shop/cart"),
        );
        assert.deepEqual(namesOf(each.problems), namesOf(own));
        assert.deepEqual(namesOf(each.causes), own.length > 0 ? causes[each.context] : []);
        for (const cause of namesOf(each.causes)) explained.add(cause);
      }
    }
    assert.deepEqual(explained, new Set(Object.values(causes).flat()));

    for (const command of ["status", "services", "explain shop/cart", "check --only=peers,services"]) {
      const { stdout } = await causeway(...command.split(" "), contexts);
      assert.equal(/\w+ is cut off[^.\n(]*\w/.exec(stdout)?.[0], cutOff, stdout);
    }

    await withPage(t, contexts, async (url) => {
      const views = await fetchJson<readonly View[]>(`${url}page/views`);
      for (const [context, expected] of Object.entries(causes)) {
        const at = views.findIndex((view) => view.context === context);
        const overview = await fetchJson<Overview>(`${url}views/${at}/page/overview`);
        const groups = overview.problems.filter(({ severity }) => severity !== "info");
        const examplesOf = (some: typeof groups) =>
          some.flatMap(({ code, examples }) => examples.map(({ object }) => ({ code, object })));
        assert.deepEqual(namesOf(examplesOf(groups)), expected);
        const all = examplesOf([...groups, ...groups.flatMap(({ consequences = [] }) => consequences)]);
        assert.deepEqual(namesOf(all), [...new Set([...expected, ...names[context]!])].sort());
        assert.equal(views[at]!.level, health[context]);
        const isCutOffHere = cutOff !== undefined && expected.length > 0;
        assert.equal(
          views[at]!.conclusion?.match(/\w+ is cut off[^.]*/)?.[0],
          isCutOffHere ? cutOff : undefined,
        );
      }
    });
  });

test("status and check name the cut-off cluster once, with one step, and fold its consequences", async (t) => {
  const contexts = await serveScene(t, SCENES.cutOff!);
  for (const command of ["status", "check --only=peers,services"]) {
    const printed = await expectCommand(
      `${command} ${contexts}`,
      2,
      new RegExp(`✗ Isolated:? north: ${CUT_OFF}`),
      /As a result: .*NoReachableEndpoint shop\/cart and shop\/db/,
      /As a result: .*PeerSilent east, north and west/,
      /peers -o wide --contexts east,west,north$/m,
    );
    assert.equal(printed.match(/Next, /g)?.length, 1, printed);
    assert.doesNotMatch(printed, /[!✗] (PeerSilent|NoReachableEndpoint)|The cause is/);
  }
  await expectCommand(`check --only=services ${contexts}`, 2, /✗ NoReachableEndpoint/, new RegExp(CUT_OFF));
});

test("a cluster is not called cut off without the status of a peer, or if a peer refuses it", async (t) => {
  const { east, ...others } = SCENES.cutOff!;
  const status = JSON.parse(east!["/status"]!.body) as { problems: object[] };
  status.problems.push({
    severity: "warning",
    code: "CertificateExpired",
    object: "north",
    message: "Expired",
  });
  const refusing = { ...east, "/status": { status: 200, body: JSON.stringify(status) } };
  const contexts = await serveScene(t, { ...others, east: refusing });
  assert.doesNotMatch(await expectCommand(`status ${contexts}`, 2, /✗ CertificateExpired north/), /cut off/);
  assert.doesNotMatch(await expectCommand("status --context=north", 2, /✗ PeerSilent/), /cut off/);
});

test("the step for a silent peer has the context of that peer, so check does not lead to check again", async (t) => {
  await serveScene(t, SCENES.dead!);
  const step = /Next, .*causeway (check --contexts east,north)$/m;
  await expectCommand("explain shop/db --context=east", 2, step);
  const [, line] = step.exec(await expectCommand("status --context=east", 2, step))!;
  assert.doesNotMatch(await expectCommand(`${line} --only=peers`, 3, /PeerSilent/), /causeway check/);
});

/** Adds the responses of a daemon that has the short form of the status. */
function withShortForms(responses: RecordedResponses): RecordedResponses {
  const whole = JSON.parse(responses["/status"]!.body) as StatusDocument;
  const forms = ["", ...SUMMARY_PARTS].map((part) => {
    const parts = SUMMARY_PARTS.filter((each) => each === part);
    const { listedImports, ...short } = shortenStatus(whole, whole.imports.map(outlineOf), parts);
    const imports = whole.imports.filter(({ service }) => listedImports.has(service));
    const body = JSON.stringify({ ...whole, ...short, imports });
    return [`/status?detailsFor=&summary=${part}`, { status: 200, body }] as const;
  });
  return { ...responses, ...Object.fromEntries(forms) };
}

for (const name of Object.keys(EXPECTED))
  test(`${name}: status and check print the same from the short form of the statuses`, async (t) => {
    const short = Object.entries(SCENES[name]!).map(
      ([id, each]) => [id, each && withShortForms(each)] as const,
    );
    const outputs: unknown[][] = [];
    for (const daemons of [SCENES[name]!, Object.fromEntries(short)])
      await t.test(outputs.length === 0 ? "whole" : "short", async (inner) => {
        const contexts = await serveScene(inner, daemons);
        const results = [];
        for (const line of ["status", "status -o json", "check --only=peers,services -o json"])
          results.push(await causeway(...line.split(" "), contexts, "--request-timeout=100s"));
        outputs.push(results);
      });
    assert.deepEqual(outputs[1], outputs[0]);
  });
