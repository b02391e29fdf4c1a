/** The law "a forecast comes true". */
import assert from "node:assert/strict";
import type { TrafficRoute } from "../../../../src/model/failover.ts";
import type { ImportedService } from "../../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../../src/model/names.ts";
import { type Forecast, listChanges } from "../../../../src/resolve/forecast/forecast.ts";
import { partsOf, routesOfAllPorts } from "../../../../src/resolve/traffic/routes.ts";
import { splitOf, splitText } from "../../../../src/resolve/traffic/shares.ts";
import { listUsedEndpoints } from "../../../../src/resolve/traffic/used-endpoints.ts";
import { CART, EAST } from "../../../resolve/builders.ts";
import type { State } from "./history.ts";
import type { Run, Views } from "./run.ts";
import type { Step } from "./steps.ts";

const NEVER_CANCELLED = new AbortController().signal;

/** Compares a forecast with the views directly after its step, and, if given, with those after all holds and returns. */
export type Check = (first: Views, last: Views | undefined) => void;

/**
 * Requests the forecast for a step, as a user would before it.
 * @param isCalm whether no hold or return is under way, so that "no change" also holds at the end
 */
export async function predict(run: Run, step: Step, isCalm: boolean): Promise<Check | undefined> {
  const { prediction, state } = step;
  const { forecaster } = run.daemon.pipeline.resolver;
  const attachedTo = () => run.daemon.kubernetes.controllers!.attached.services.of(CART);
  const now = run.views;
  switch (prediction?.kind) {
    case undefined:
      return undefined;
    case "pause": {
      const { effects } = (await forecaster.forecastPause(NEVER_CANCELLED))!;
      const gains = effects.filter(({ usedIf }) => (usedIf === "paused") === state.isPaused);
      const predicted = [gains, effects.filter((each) => !gains.includes(each))].map((some) =>
        Object.fromEntries(some.map(({ cluster, count }) => [cluster, count])),
      );
      return (first) =>
        assert.deepEqual(
          [countOnlyIn(first, now), countOnlyIn(now, first)],
          predicted,
          "gained and lost endpoints",
        );
    }
    case "promote": {
      const forecast = forecaster.forecastPromotion(CART, prediction.to, attachedTo())!;
      return checkOf(
        forecast,
        now,
        isCalm,
        [],
        forecast.keepingOwnPods.map((each) => `Service ${each}`),
      );
    }
    case "whatif": {
      const { loss } = prediction;
      const forecast = { without: [], ...(await forecaster.forecast([loss], NEVER_CANCELLED, attachedTo))! };
      const isHit = ({ id, region, zones }: State["clusters"][number]) =>
        [id, region, ...zones].includes(loss.name) && id !== EAST;
      const dead = loss.change
        ? []
        : state.clusters.filter((each) => isHit(each) && each.silentSince !== undefined);
      // The command reports that own pods stay during a drain, instead of these consequences.
      const staying = loss.change ? (forecast.attached ?? []).filter(({ losesOwnPods }) => losesOwnPods) : [];
      return checkOf(
        forecast,
        now,
        isCalm,
        dead.map(({ id }) => id),
        staying.map(({ service }) => `Service ${service}`),
      );
    }
  }
}

function checkOf(
  forecast: Forecast,
  now: Views,
  isCalm: boolean,
  dead: readonly ClusterId[],
  skipped: readonly string[],
): Check {
  const changes = listChanges(forecast);
  // A forecast lists no change for a service that is already down, although its last resort may be the cluster that fails.
  const down = (forecast.already ?? [])
    .filter(({ kind }) => kind === "nothing")
    .map(({ service, isAttached }) => (isAttached ? `Service ${service}` : service));
  return (first, last) => {
    for (const [name, view] of now.entries().filter(([name]) => !skipped.includes(name))) {
      const change = changes.find((each) => each.name === name);
      const isMoved = change !== undefined && change.kind !== "reduced";
      const after = !isMoved
        ? describe(view, down.includes(name) ? dead : [])
        : change.kind === "nothing"
          ? "no endpoints"
          : (change.byPort?.after.replace(/^\((.*)\)$/, "$1") ?? change.after);
      assert.equal(describe(first.get(name), dead), change?.atFirst ?? after, `${name} at first`);
      if (last !== undefined && (change !== undefined || isCalm))
        assert.equal(describe(last.get(name), dead), after, `${name} at the end`);
    }
  };
}

/** Where the connections go. A port has no endpoints if some of its connections go to a dead cluster. */
function describe(view: ImportedService | undefined, dead: readonly ClusterId[]): string {
  const isLost = (route: TrafficRoute) =>
    partsOf(route).some(({ cluster, chosen }) => chosen > 0 && dead.includes(cluster));
  const routes = view === undefined ? [] : routesOfAllPorts(view);
  return splitText(
    splitOf(
      routes.map((route) => (isLost(route) ? { ...route, tiers: [], active: { kind: "none" } } : route)),
    ),
  );
}

function countOnlyIn(some: Views, others: Views): Readonly<Record<string, number>> {
  const [used, known] = [some, others].map((views) => listUsedEndpoints(views.get(CART)!));
  const found = [...used!].flatMap(([key, endpoint]) => (known!.has(key) ? [] : [endpoint]));
  const byCluster = Map.groupBy(found, ({ cluster }) => cluster);
  return Object.fromEntries(
    Array.from(byCluster, ([id, all]) => [id, new Set(all.map(({ address }) => address)).size]),
  );
}
