import assert from "node:assert/strict";
import { test } from "node:test";
import { metricFindings } from "../../../src/cli/check/in-cluster.ts";
import { facts, NOW_MS } from "../../http/facts.ts";
import { expectCommand } from "../operate/expect-command.ts";
import { fakeCluster } from "../operate/fake-cluster.ts";

test("check warns of a certificate and a CA that expire soon, each with its repair", async () => {
  const soonMs = NOW_MS + 3 * 86_400_000;
  const self = { ...facts().self, certificateNotAfterMs: soonMs, caNotAfterMs: soonMs };
  await using _ = await fakeCluster({ leader: { status: () => facts({ self }) } });
  const repairs = [
    /CertificateExpiresSoon.*\n +repair: .* certificate --renew --context east\n/,
    /CaExpiresSoon.*\n +repair: .* rotate-ca/,
  ];
  await expectCommand("check --only daemon", 1, ...repairs);
  await expectCommand("check --only daemon --fail-on critical", 0, ...repairs);
});

test("check does not pass a group for which the daemon gave no answer", async () => {
  await using _ = await fakeCluster({ leader: undefined });
  await expectCommand(
    "check --only services --fail-on critical",
    3,
    /\? NoStatus.*\n +next: +kubectl .* logs/,
  );
});

test("metricFindings has one finding for each problem code that a replica reports", () => {
  const sample = (code: string, count: number) =>
    `causeway_problems{code="${code}",severity="critical"} ${count}\n`;
  const findings = metricFindings(
    sample("Isolated", 1) + sample("Isolated", 1) + sample("NothingReady", 0),
    "",
  );
  assert.deepEqual(
    findings.map(({ group, code, result }) => [group, code, result]),
    [["peers", "Isolated", "warning"]],
  );
});

test("check repeats --kubeconfig in the commands that it prints", async (t) => {
  const { KUBECONFIG } = process.env;
  t.after(() => {
    if (KUBECONFIG === undefined) delete process.env.KUBECONFIG;
    else process.env.KUBECONFIG = KUBECONFIG;
  });
  await using _ = await fakeCluster({ leader: undefined });
  await expectCommand(
    "check --only cluster --kubeconfig other",
    3,
    /repair: +KUBECONFIG=other .* install/,
    /kubectl --context east --kubeconfig other /,
  );
});
