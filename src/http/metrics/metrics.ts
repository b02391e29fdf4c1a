import { Counter, collectDefaultMetrics, Gauge, Registry } from "prom-client";
import type { CounterFacts } from "./counter-facts.ts";
import { renderHistogram } from "./histogram.ts";
import { COUNTERS, GAUGES, HISTOGRAMS } from "./metric-list.ts";
import type { GaugeFacts, MetricSpec } from "./metric-spec.ts";

/** Creates all metrics, including those of Node.js. Each scrape rebuilds the series, so that those of deleted peers disappear. */
export function createMetrics(read: () => { readonly facts: GaugeFacts; readonly counters: CounterFacts }) {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  const gauges = GAUGES.map((spec) => ({
    spec,
    metric: new Gauge({ ...named(spec), registers: [registry] }),
  }));
  const counters = COUNTERS.map((spec) => ({
    spec,
    metric: new Counter({ ...named(spec), registers: [registry] }),
  }));
  return {
    async render(): Promise<{ readonly contentType: string; readonly text: string }> {
      const now = read();
      for (const { spec, metric } of gauges) {
        metric.reset();
        for (const [labels, value] of spec.read(now.facts, now.counters)) metric.set(labels, value);
      }
      for (const { spec, metric } of counters) {
        metric.reset();
        for (const [labels, value] of spec.read(now.facts, now.counters)) metric.inc(labels, value);
      }
      const histograms = HISTOGRAMS.map((spec) => renderHistogram(spec, now.counters));
      return {
        contentType: registry.contentType,
        text: [await registry.metrics(), ...histograms].join("\n"),
      };
    },
  };
}

function named({ name, help, labels = [] }: MetricSpec) {
  return { name, help, labelNames: [...labels] };
}
