import type { FailoverPolicy } from "../../model/failover.ts";
import type { RetainedObjects } from "../crd-removal/retained-objects.ts";
import type { FailoverPolicyObject } from "../objects/types.ts";

/** The valid FailoverPolicies by namespace. */
export class FailoverPolicyIndex {
  readonly #policies: RetainedObjects<FailoverPolicyObject>;
  #byNamespace: ReadonlyMap<string, readonly FailoverPolicy[]> | undefined;

  constructor(policies: RetainedObjects<FailoverPolicyObject>) {
    this.#policies = policies;
    policies.onChange(() => {
      this.#byNamespace = undefined;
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
