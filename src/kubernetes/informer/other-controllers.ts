import { byText } from "../../model/names.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import type { Informers } from "./informers.ts";
import { KeyIndex } from "./key-index.ts";
import { otherImporterOf } from "./slice-owner.ts";

/** Limits the number of warnings, because the names of controllers come from labels, which any user can set. */
const MAX_REPORTED_CONTROLLERS = 10;

/** Finds other multi-cluster controllers by the ServiceImports and the imported EndpointSlices that they write. */
export class OtherControllers {
  readonly #sliceKeysByController = new KeyIndex();
  readonly #importKeys = new Set<string>();

  constructor({ slices, imports }: Informers) {
    const byController = this.#sliceKeysByController;
    slices.onChange((key, next, previous) => {
      const before = previous && otherImporterOf(previous);
      const after = next && otherImporterOf(next);
      if (before === after) return;
      if (before !== undefined) byController.delete(before, key);
      if (after !== undefined) byController.add(after, key);
    });
    imports.onChange((key, next) => {
      if (next?.isManaged === false) this.#importKeys.add(key);
      else this.#importKeys.delete(key);
    });
  }

  warnings(): readonly ClusterWarning[] {
    const index = this.#sliceKeysByController;
    const warnings = Array.from(
      index.values(),
      (controller) => [controller, index.keysOf(controller)] as const,
    )
      .sort(([a, aKeys], [b, bKeys]) => bKeys.size - aKeys.size || byText(a, b))
      .slice(0, MAX_REPORTED_CONTROLLERS)
      .map(([controller, keys]) => warningOf(controller, "EndpointSlice", keys, adviceFor(controller)));
    if (this.#importKeys.size === 0) return warnings;
    const advice =
      "Causeway cannot write ServiceImports with these names; stop the controller or tool that creates them, and delete them";
    return [...warnings, warningOf("ServiceImports", "ServiceImport", this.#importKeys, advice)];
  }
}

function warningOf(object: string, kind: string, keys: ReadonlySet<string>, advice: string): ClusterWarning {
  const [example] = keys;
  const objects = `${kind} ${example}${keys.size > 1 ? ` and ${keys.size - 1} more` : ""}`;
  const message = `Another controller imports services into this cluster (${objects}). ${advice}`;
  return { reason: "OtherController", object, message };
}

function adviceFor(controller: string): string {
  const action = controller.endsWith(".karmada.io")
    ? "disable Karmada's multi-cluster service controllers (deploy/with/karmada/README.md)"
    : "disable its multi-cluster services once no client uses them";
  return `Failover and drains do not apply to its endpoints; ${action}`;
}
