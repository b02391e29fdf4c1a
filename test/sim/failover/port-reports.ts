import { forDrain, healthOfForecast } from "../../../src/cli/inspect/forecast.ts";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import { forecastText } from "../../../src/resolve/forecast/forecast-text.ts";
import type { Outputs } from "./judge/clients.ts";
import { type Answer, judgePorts } from "./judge/ports.ts";
import { JudgeError, truthOf } from "./judge-scene.ts";
import { OTHERS, type Scene, SECOND_MS, SERVICES } from "./scene.ts";

/** The daemon writes a new message of `EndpointsAvailable` after 30 s. */
const CONDITION_DUE_MS = 40 * SECOND_MS;
const NEVER_CANCELLED = new AbortController().signal;

/**
 * @param quietMs the time since the last change
 * @throws JudgeError if a report or forecast is wrong about a port
 */
export async function checkPorts(scene: Scene, outputs: Outputs, quietMs: number): Promise<void> {
  for (const service of SERVICES) {
    const forecasts = await Array.fromAsync(OTHERS, async (cluster) => ({
      cluster,
      loss: await predict(scene, service, cluster, false),
      drain: await predict(scene, service, cluster, true),
    }));
    const violations = judgePorts(truthOf(scene, service), outputs, forecasts, quietMs >= CONDITION_DUE_MS);
    if (violations.length > 0) throw new JudgeError(violations);
  }
}

/** Requests a forecast for one service, and reads it as the commands do. */
async function predict(
  { daemon }: Scene,
  service: ServiceName,
  cluster: ClusterId,
  isDrain: boolean,
): Promise<Answer> {
  const { pipeline, kubernetes } = daemon!;
  const loss = {
    kind: "cluster",
    name: cluster,
    service,
    ...(isDrain && { change: "drain" as const }),
  } as const;
  const found = await pipeline.resolver.forecaster.forecast([loss], NEVER_CANCELLED, (each) =>
    kubernetes.controllers!.attached.services.of(each),
  );
  const forecast = { without: [cluster], ...found! };
  const report = { health: healthOfForecast(forecast), forecast };
  const shown = isDrain ? forDrain(report) : report;
  return { lines: forecastText(shown.forecast).split("\n"), isOk: shown.health === "ok" };
}
