import type { FailoverRules, ProbeRules, TierRule } from "./failover.ts";

const SECOND_MS = 1_000;

/** Writes the `spec` of a FailoverPolicy without its target: the inverse of `readDefaultRules`. Absent fields are undefined. */
export function writeRules(rules: FailoverRules): object {
  const { reserve, recoveryDelay, dns, probe } = rules;
  return {
    tiers: rules.tiers.map(writeTier),
    after: capitalize(rules.after),
    mode: capitalize(rules.mode),
    minReady: rules.minReady,
    overprovisioningPercent: toPercent(rules.overprovisioning),
    panicPercent: toPercent(rules.panicThreshold),
    weights: rules.weights,
    reserve: { ...reserve, from: capitalize(reserve.from) },
    hold: {
      initialSeconds: recoveryDelay.initialMs / SECOND_MS,
      maxSeconds: recoveryDelay.maxMs / SECOND_MS,
      returnSeconds: rules.returnMs / SECOND_MS,
    },
    onIsolation: capitalize(rules.onIsolation),
    dns: Object.fromEntries(Object.entries(dns).map(([name, value]) => [name, capitalize(value)])),
    probe: probe && writeProbe(probe),
  };
}

function writeTier(tier: TierRule): object {
  const { kind, ...fields } = tier;
  return {
    type: capitalize(kind),
    ...(tier.kind === "labels" ? { selector: { matchExpressions: tier.selector } } : fields),
  };
}

function writeProbe(probe: ProbeRules): object {
  return {
    type: probe.kind,
    port: probe.port,
    path: probe.kind === "HTTP" ? probe.path : undefined,
    service: probe.kind === "GRPC" ? probe.service : undefined,
    intervalSeconds: probe.intervalMs / SECOND_MS,
    timeoutSeconds: probe.timeoutMs / SECOND_MS,
    sample: probe.sampleCount,
    failures: probe.failures,
    successes: probe.successes,
    maxLeftOutPercent: toPercent(probe.maxLeftOutRatio),
  };
}

function capitalize(word: string): string {
  return word.replace(/^./, (letter) => letter.toUpperCase());
}

function toPercent(ratio: number): number {
  return Math.round(ratio * 100);
}
