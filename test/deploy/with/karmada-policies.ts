import type { Manifest } from "../../support/manifests.ts";

/** The fields of Karmada's policies that deploy/with/karmada uses. */
interface PolicySpec {
  readonly resourceSelectors: readonly Readonly<
    Partial<Record<"apiVersion" | "kind" | "namespace" | "name", string>>
  >[];
  readonly placement?: { readonly clusterAffinity?: { readonly clusterNames: readonly string[] } };
  readonly overrideRules?: readonly {
    readonly targetCluster: {
      readonly fieldSelector: {
        readonly matchExpressions: readonly {
          readonly key: keyof Member;
          readonly values: readonly string[];
        }[];
      };
    };
    readonly overriders: {
      readonly argsOverrider: readonly {
        readonly containerName: string;
        readonly value: readonly string[];
      }[];
    };
  }[];
}

interface Member {
  readonly name: string;
  readonly region: string;
}

interface DeploymentSpec {
  readonly template: {
    readonly spec: { readonly containers: readonly { readonly name: string; readonly args: string[] }[] };
  };
}

/** A model of Karmada: returns those objects of its control plane that a member receives, with their overrides. */
export function propagate(objects: readonly Manifest[], member: Member): readonly Manifest[] {
  const policies = objects.filter(({ apiVersion }) => apiVersion === "policy.karmada.io/v1alpha1");
  const isPlaced = ({ placement }: PolicySpec) =>
    placement !== undefined && (placement.clusterAffinity?.clusterNames.includes(member.name) ?? true);
  return objects.flatMap((object) => {
    const specs = policies.filter((policy) => isSelected(object, policy)).map(specOf);
    return object.kind === "Namespace" || specs.some(isPlaced) ? override(object, specs, member) : [];
  });
}

/**
 * A model of the filter APIEnablement of Karmada's scheduler, for one member. An object whose CRD the member lacks is skipped, and
 * is scheduled again only when the labels of the member's Cluster change.
 */
export class ApiFilter {
  readonly #skipped = new Set<string>();
  #labels = "";

  /** @param kinds the custom kinds that the status of the Cluster lists */
  apply(objects: readonly Manifest[], kinds: readonly string[], labels: object = {}): readonly Manifest[] {
    if (JSON.stringify(labels) !== this.#labels) this.#skipped.clear();
    this.#labels = JSON.stringify(labels);
    return objects.filter(({ apiVersion, kind, metadata }) => {
      const id = `${kind}/${metadata.namespace}/${metadata.name}`;
      if (CUSTOM_GROUP.test(apiVersion) && !kinds.includes(kind)) this.#skipped.add(id);
      return !this.#skipped.has(id);
    });
  }
}

const CUSTOM_GROUP = /^(multicluster\.x-k8s\.io|causeway\.dev|about\.k8s\.io)\//;

function specOf(policy: Manifest): PolicySpec {
  return policy.spec as unknown as PolicySpec;
}

function isSelected({ apiVersion, kind, metadata }: Manifest, policy: Manifest): boolean {
  return specOf(policy).resourceSelectors.some(
    ({ namespace = policy.metadata.namespace, name = metadata.name, ...type }) =>
      type.apiVersion === apiVersion &&
      type.kind === kind &&
      namespace === metadata.namespace &&
      name === metadata.name,
  );
}

function override(object: Manifest, specs: readonly PolicySpec[], member: Member): Manifest {
  const copy = structuredClone(object);
  for (const { targetCluster, overriders } of specs.flatMap((spec) => spec.overrideRules ?? [])) {
    if (
      !targetCluster.fieldSelector.matchExpressions.every(({ key, values }) => values.includes(member[key]))
    )
      continue;
    const { containers } = (copy.spec as unknown as DeploymentSpec).template.spec;
    for (const { containerName, value } of overriders.argsOverrider)
      containers.find(({ name }) => name === containerName)?.args.push(...value);
  }
  return copy;
}
