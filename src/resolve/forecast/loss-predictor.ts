import type { AttachedService } from "../../model/attached-service.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { LostPart } from "../report/losses.ts";
import { resolveService } from "../resolve.ts";
import { routesOf } from "../traffic/routes.ts";
import type { Present } from "./assumed-inputs.ts";
import type { AttachedConsequence, Consequence } from "./consequence.ts";
import { attachedConsequences, consequenceOf, outcomesOf } from "./loss-forecast.ts";
import { attachedOutcomeOf, type Outcome, unchangedOutcome } from "./outcome.ts";
import { shapeOf } from "./service-shape.ts";

/** The effect of a loss on an import, and on the Services that are attached to it. */
interface Prediction {
  readonly consequence: Consequence;
  readonly attached: readonly AttachedConsequence<Consequence>[];
}

/** Predicts the effect of the same losses on many services. Those with one shape share a result: see {@link shapeOf}. */
export class LossPredictor {
  readonly #losses: readonly LostPart[];
  readonly #withUsage: boolean;
  /** `once`: one service has had the shape. `unshared`: each service needs its own result. */
  readonly #byShape = new Map<string, Prediction | "once" | "unshared">();

  constructor(losses: readonly LostPart[], withUsage: boolean) {
    this.#losses = losses;
    this.#withUsage = withUsage;
  }

  predict(before: ImportedService, services: readonly AttachedService[], present: Present): Prediction {
    const losses = this.#losses;
    const shapeFor = (imported: ImportedService | undefined) =>
      imported && services.length <= 1 ? shapeOf(imported, services[0], present.self, losses) : undefined;
    const shape = shapeFor(before);
    const known = shape === undefined ? "unshared" : this.#byShape.get(shape);
    if (typeof known === "object") {
      const names = services[0] && { service: services[0].service, import: before.service };
      return { ...known, attached: known.attached.map((each) => ({ ...each, ...names })) };
    }
    const outcomes = outcomesOf(before, present, losses);
    const prediction = {
      consequence: consequenceOf(before, present, losses, this.#withUsage, outcomes),
      attached: attachedConsequences(services, before, present, losses, this.#withUsage, outcomes),
    };
    if (known === undefined) this.#byShape.set(shape!, "once");
    if (known !== "once") return prediction;
    const compared = outcomes ? [outcomes.unchanged, outcomes.outcome] : [unchangedOutcome(before, present)];
    const isGeneral =
      ![prediction.consequence, ...prediction.attached].some(hasCause) &&
      !compared.some((outcome) => dependsOnSample(outcome, services, present)) &&
      // The inputs can be newer than the table. Other services must not get the result of such a change.
      shapeFor(resolveService(present.inputWith())) === shape;
    this.#byShape.set(shape!, isGeneral ? prediction : "unshared");
    return prediction;
  }
}

/** The text of a cause can name the policy. */
function hasCause(consequence: Consequence): boolean {
  return consequence.kind === "lastResort" || "shortage" in consequence;
}

/** If the policy divides the traffic among tiers, the addresses decide which pods of the later ones get it. */
function dependsOnSample(outcome: Outcome, services: readonly AttachedService[], { self }: Present): boolean {
  return [outcome, ...services.map((each) => attachedOutcomeOf(each, outcome, self))]
    .flatMap(({ first, last, unexpired }) => [first, last, unexpired])
    .flatMap((imported) => (imported === undefined ? [] : routesOf(imported)))
    .some(({ tiers }) => tiers.filter(({ loadRatio }) => loadRatio > 0).length > 1);
}
