import type { FailoverPolicy } from "../../model/failover.ts";
import { isSameJson } from "../../text/json.ts";
import type { RetainedObjects } from "../crd-removal/retained-objects.ts";
import type { FailoverPolicyObject } from "../objects/types.ts";

/** The valid FailoverPolicies by namespace. The lists stay the same objects until a policy changes. */
export class FailoverPolicyIndex {
  readonly #policies: RetainedObjects<FailoverPolicyObject>;
  #byNamespace: ReadonlyMap<string, readonly FailoverPolicy[]> | undefined;

  constructor(policies: RetainedObjects<FailoverPolicyObject>) {
    this.#policies = policies;
    policies.onChange((_key, next, previous) => {
      if (!hasSameEffect(next, previous)) this.#byNamespace = undefined;
    });
  }

  in(namespace: string): readonly FailoverPolicy[] {
    this.#byNamespace ??= this.#build();
    return this.#byNamespace.get(namespace) ?? [];
  }

  #build(): ReadonlyMap<string, readonly FailoverPolicy[]> {
    const valid = Array.from(this.#policies.values()).flatMap(({ policy, problems, meta }) =>
      policy === undefined || problems.length > 0 || meta.deleting ? [] : policy,
    );
    return Map.groupBy(valid, ({ namespace }) => namespace);
  }
}

/** Whether two versions of a policy have the same effect on traffic. Every write of the status creates such a version. */
export function hasSameEffect(
  a: FailoverPolicyObject | undefined,
  b: FailoverPolicyObject | undefined,
): boolean {
  if (a === undefined || b === undefined) return false;
  return a.meta.uid === b.meta.uid && a.meta.deleting === b.meta.deleting && isSameJson(a.spec, b.spec);
}
