/** A NetworkPolicy that admits an application selects it by labels, which the test pods do not have. */
import { matchesSelector } from "../../embedded-kubernetes/api/selectors.ts";
import { fields, items } from "../../text/json.ts";
import { shellWord } from "../../text/shell-word.ts";
import type { Line } from "../common/printer.ts";
import type { Session } from "../common/session.ts";
import { type ProbeSpec, RUN_LABEL, SERVICE_PORT } from "./probe-objects.ts";
import type { Site } from "./sites.ts";

type Run = Pick<ProbeSpec, "run" | "namespace" | "serviceType">;

const DIRECTIONS = [
  { type: "Ingress", rules: "ingress", peers: "from" },
  { type: "Egress", rules: "egress", peers: "to" },
] as const;
type Direction = (typeof DIRECTIONS)[number];

/** @returns a warning with the commands that admit the test pods; no lines if the policies may admit them, or cannot be read */
export async function networkPolicyLines(
  session: Session,
  sites: readonly Site[],
  run: Run,
): Promise<readonly Line[]> {
  const commandFor = async ({ kubectl }: Site): Promise<readonly Line[]> => {
    const policies = await kubectl.list("networkpolicies.networking.k8s.io", run.namespace).catch(() => []);
    const specs = policies
      .map(({ spec }) => fields(spec))
      .filter(({ podSelector }) => matchesSelector({ [RUN_LABEL]: run.run }, fields(podSelector)));
    const blocked = DIRECTIONS.filter((direction) => {
      const isolating = specs.filter(({ policyTypes }) => items(policyTypes).includes(direction.type));
      const rules = isolating.flatMap((spec) => items(spec[direction.rules]));
      return isolating.length > 0 && !rules.some((rule) => mayAdmit(rule, direction));
    });
    if (blocked.length === 0) return [];
    const apply = session.suggestKubectl(kubectl.context, "apply", "-f", "-");
    return [{ verbatim: `    echo ${shellWord(JSON.stringify(probePolicy(run, blocked)))} | ${apply}` }];
  };
  const commands = (await Promise.all(sites.map(commandFor))).flat();
  if (commands.length === 0) return [];
  return [
    `! The NetworkPolicies of namespace ${run.namespace} do not admit the test pods, so tests can fail while your clients work. To admit only the test pods:`,
    ...commands,
    "  Keep NetworkPolicy causeway-verify for later runs, or delete it afterwards.",
    `  To test the imported services instead: ${session.suggest(sites[0]!.kubectl.context, "verify", "-n", run.namespace)}`,
  ];
}

/** Selectors never match the pods of another cluster. Any `ipBlock` counts, because NAT can change the addresses. */
function mayAdmit(rule: unknown, direction: Direction): boolean {
  const peers = items(fields(rule)[direction.peers]).map(fields);
  const ports = items(fields(rule).ports).map(fields);
  const hasPort = ports.some(
    ({ port = SERVICE_PORT, endPort = port }) =>
      Number(port) <= SERVICE_PORT && SERVICE_PORT <= Number(endPort),
  );
  return (peers.length === 0 || peers.some(({ ipBlock }) => ipBlock)) && (ports.length === 0 || hasPort);
}

function probePolicy({ namespace, serviceType }: Run, blocked: readonly Direction[]): object {
  const nodePorts = serviceType === "NodePort" ? [{ port: 30_000, endPort: 32_767 }] : [];
  const ports = {
    ingress: [{ port: SERVICE_PORT }],
    egress: [{ port: SERVICE_PORT }, { port: 53 }, { port: 53, protocol: "UDP" }, ...nodePorts],
  };
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: "causeway-verify", namespace },
    spec: {
      podSelector: { matchExpressions: [{ key: RUN_LABEL, operator: "Exists" }] },
      policyTypes: blocked.map(({ type }) => type),
      ...Object.fromEntries(blocked.map(({ rules }) => [rules, [{ ports: ports[rules] }]])),
    },
  };
}
