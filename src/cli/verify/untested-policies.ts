/** Finds the NetworkPolicies that can block clients although the tests pass. */
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, items } from "../../text/json.ts";
import { listText } from "../../text/printable.ts";
import { type Direction, EGRESS, INGRESS, type Labels, selects } from "./policy-rules.ts";
import { RUN_LABEL } from "./probe-objects.ts";

interface UntestedPolicies {
  /** They do not apply to the test pods. */
  readonly ofOtherPods: readonly KubeObject[];
  /** They admit the test pods by their label. Policies add up, so each overrides the others of its direction. */
  readonly exceptions: readonly KubeObject[];
  readonly bypassed: readonly KubeObject[];
}

/**
 * @param byCluster the policies of the namespace in each cluster
 * @param testsImports whether the servers are the user's pods, and not test pods
 * @returns sentences; none if all policies apply to the test as they do to clients
 */
export function describeUntested(
  byCluster: readonly (readonly KubeObject[])[],
  testPod: Labels,
  testsImports: boolean,
): readonly string[] {
  const found = byCluster.map((all) => findUntestedPolicies(all, testPod, testsImports));
  const namesOf = (kind: keyof UntestedPolicies) => [
    ...new Set(found.flatMap((each) => each[kind]).map(({ metadata }) => metadata.name)),
  ];
  const [ofOtherPods, exceptions] = [namesOf("ofOtherPods"), namesOf("exceptions")];
  const bypassed = [...namesOf("bypassed"), "any default deny of the CNI"];
  return [
    ofOtherPods.length > 0 &&
      `NetworkPolicies that select only other pods were not tested: ${listText(ofOtherPods)}.`,
    exceptions.length > 0 &&
      `The test pods are admitted by ${listText(exceptions)}, so these were not tested: ${listText(bypassed)}.`,
  ].filter((sentence) => sentence !== false);
}

function findUntestedPolicies(
  all: readonly KubeObject[],
  testPod: Labels,
  testsImports: boolean,
): UntestedPolicies {
  const isOnPath = (policy: KubeObject, direction: Direction) =>
    hasDirection(policy, direction) && (selects(policy, testPod) || (testsImports && direction === INGRESS));
  // An exception for the ingress of test pods has no effect on the user's servers, and the reverse.
  const isException = (policy: KubeObject, direction: Direction) => {
    const { podSelector, ingress } = fields(policy.spec);
    return (
      isOnPath(policy, direction) &&
      namesTestPods(testsImports && direction === INGRESS ? ingress : podSelector)
    );
  };
  const opened = [INGRESS, EGRESS].filter((direction) =>
    all.some((policy) => isException(policy, direction)),
  );
  const ofUsers = all.filter(({ spec }) => !namesTestPods(spec));
  return {
    ofOtherPods: ofUsers.filter((policy) =>
      [INGRESS, EGRESS].some((each) => hasDirection(policy, each) && !isOnPath(policy, each)),
    ),
    exceptions: all.filter((policy) => opened.some((direction) => isException(policy, direction))),
    bypassed: ofUsers.filter((policy) => opened.some((direction) => isOnPath(policy, direction))),
  };
}

function hasDirection({ spec }: KubeObject, { type }: Direction): boolean {
  return items(fields(spec).policyTypes).includes(type);
}

/** Whether a part of a policy has a selector with the label of the test pods. */
function namesTestPods(part: unknown): boolean {
  return JSON.stringify(part ?? {}).includes(`"${RUN_LABEL}"`);
}
