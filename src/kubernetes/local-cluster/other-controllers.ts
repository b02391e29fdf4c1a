import { byText } from "../../model/names.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { KeyIndex } from "../../runtime/key-index.ts";
import type { Informers } from "../informer/informers.ts";
import { otherImporterOf } from "../informer/slice-owner.ts";

/** Limits the number of warnings, because the names of controllers come from labels, which any user can set. */
const MAX_REPORTED_CONTROLLERS = 10;

/** Finds other multi-cluster controllers by the ServiceImports and the imported EndpointSlices that they write. */
export class OtherControllers {
  readonly #sliceKeysByController = new KeyIndex();
  readonly #importKeys = new Set<string>();
  readonly #declaredKeys = new Set<string>();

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
      this.#importKeys.delete(key);
      this.#declaredKeys.delete(key);
      if (next?.isManaged === false) (next.isDeclared ? this.#declaredKeys : this.#importKeys).add(key);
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
    if (this.#declaredKeys.size > 0) warnings.push(declaredWarning(this.#declaredKeys));
    if (this.#importKeys.size === 0) return warnings;
    const advice =
      "Causeway cannot write ServiceImports with these names; stop the controller or tool that creates them, and delete them";
    return [...warnings, warningOf("ServiceImports", "ServiceImport", this.#importKeys, advice)];
  }
}

function warningOf(object: string, kind: string, keys: ReadonlySet<string>, advice: string): ClusterWarning {
  const message = `Another controller imports services into this cluster (${objectsText(kind, keys)}). ${advice}`;
  return { reason: "OtherController", object, message };
}

function declaredWarning(keys: ReadonlySet<string>): ClusterWarning {
  const message = `A chart or another tool has declared ${objectsText("ServiceImport", keys)}. Clients are not affected, but Causeway does not write such an object, so tools that read it find no address`;
  return { reason: "OtherController", object: "declared ServiceImports", message };
}

function objectsText(kind: string, keys: ReadonlySet<string>): string {
  const [example] = keys;
  return `${kind} ${example}${keys.size > 1 ? ` and ${keys.size - 1} more` : ""}`;
}

function adviceFor(controller: string): string {
  const action = controller.endsWith(".karmada.io")
    ? "disable Karmada's multi-cluster service controllers (deploy/with/karmada/README.md)"
    : "disable its multi-cluster services once no client uses them";
  return `Failover and drains do not apply to its endpoints; ${action}`;
}
