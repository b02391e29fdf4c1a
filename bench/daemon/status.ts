import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { text } from "node:stream/consumers";
import { STATUS_URLS_ANNOTATION } from "../../src/demo/cli-annotations.ts";
import { annotateNamespace, seedRbac } from "../../src/demo/seed.ts";
import { buildStatus } from "../../src/http/status/status.ts";
import { startEmptyApi } from "../../test/cli/install/empty-api.ts";
import { findKubectl } from "../../test/clients/kubectl.ts";
import { facts, imported, member } from "../../test/http/facts.ts";
import { checkFigure, printTime } from "../support/goal.ts";

// Measures `causeway status` from the start of the HTTP response until the command exits. A stub server returns a response that is
// built once: 50 clusters, and 10,000 services with three exporters each. Every tenth service has no endpoints. It then compares
// the CPU time and the peak memory of `causeway services` with those of `status --services`.

const CLUSTERS = 50;
const SERVICES = 10_000;
const RUNS = 5;
const COMMAND = `${import.meta.dirname}/../../src/cli/causeway`;

function buildAnswer(): Buffer {
  const members = Array.from({ length: CLUSTERS }, (_, at) => member(`cluster-${at}`, { self: at === 0 }));
  const imports = Array.from({ length: SERVICES }, (_, at) => {
    const service = imported(`team-${at % 100}/service-${at}`);
    const exporter = { ...service.clusters[0]!, ...(at % 10 === 0 && { endpoints: [] }) };
    const clusters = [0, 1, 2].map((next) => ({
      ...exporter,
      cluster: members[(at + next) % CLUSTERS]!.cluster,
    }));
    return { imported: { ...service, clusters } };
  });
  const objects = {
    derivedService: "derived-0123456789",
    slices: [0, 1, 2].map((at) => `causeway-0123456789-${at}`),
    conditions: ["Ready", "EndpointsAvailable"].map((type) => ({
      type,
      status: "True",
      reason: type,
      message: "",
    })),
  };
  return Buffer.from(
    JSON.stringify(buildStatus(facts({ members, imports, objectsOf: () => objects })), undefined, 2),
  );
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)]!;
}

await using parts = new AsyncDisposableStack();
const answer = buildAnswer();
let answeredMs = 0;
const daemon = parts.use(
  createServer((_request, response) => {
    answeredMs = performance.now();
    response.end(answer);
  }),
);
await once(daemon.listen(0, "127.0.0.1"), "listening");
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-bench-`)).path;
const { storage } = (await startEmptyApi("east", folder, parts)).server;
seedRbac(storage);
annotateNamespace(storage, {
  [STATUS_URLS_ANNOTATION]: `east-0=http://127.0.0.1:${(daemon.address() as AddressInfo).port}`,
});
const env = {
  HOME: folder,
  KUBECONFIG: `${folder}/east.kubeconfig`,
  PATH: `${dirname(await findKubectl())}:${process.env.PATH}`,
};

console.log(
  `The answer has ${(answer.length / 2 ** 20).toFixed(1)} MiB. Medians of ${RUNS} runs, after the answer:`,
);
for (const line of [
  "status",
  "status -o json",
  "status -o yaml",
  "status --services -o wide",
  "status --services -o json",
]) {
  const timesMs: number[] = [];
  for (let run = 0; run < RUNS; run += 1) {
    const child = spawn(COMMAND, [...line.split(" "), "--request-timeout=60s"], {
      env,
      stdio: ["ignore", "pipe", "inherit"],
    });
    child.stdout.resume();
    assert.deepEqual(await once(child, "close"), [2, null]);
    timesMs.push(performance.now() - answeredMs);
  }
  printTime(line, median(timesMs), " ms", 1_000);
}

/** Makes the command write its own usage, without that of kubectl, to a further pipe. */
const REPORT_USAGE = `import { writeSync } from "node:fs";
  process.on("exit", () => writeSync(3, JSON.stringify(process.resourceUsage())));`;

async function measure(line: string): Promise<{ readonly cpuMs: number; readonly peakMib: number }> {
  const child = spawn(COMMAND, [...line.split(" "), "--request-timeout=60s"], {
    env: { ...env, NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(REPORT_USAGE)}` },
    stdio: ["ignore", "pipe", "inherit", "pipe"],
  });
  child.stdout!.resume();
  const [usage, ended] = await Promise.all([
    text(child.stdio[3] as NodeJS.ReadableStream),
    once(child, "close"),
  ]);
  assert.deepEqual(ended, [2, null]);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(usage) as NodeJS.ResourceUsage;
  return { cpuMs: (userCPUTime + systemCPUTime) / 1_000, peakMib: maxRSS / 1_024 };
}

for (const format of ["table", "json"]) {
  const pairs = [];
  for (let run = 0; run < RUNS; run += 1)
    pairs.push([
      await measure(`services -o ${format}`),
      await measure(`status --services -o ${format}`),
    ] as const);
  for (const [what, field, unit] of [
    ["CPU time", "cpuMs", "ms"],
    ["peak memory", "peakMib", "MiB"],
  ] as const) {
    const [own, other] = [
      median(pairs.map(([each]) => each[field])),
      median(pairs.map(([, each]) => each[field])),
    ];
    checkFigure(`services -o ${format}, ${what} (${Math.round(own)} ${unit})`, own / other, " × status", {
      atMost: 1,
    });
  }
}
