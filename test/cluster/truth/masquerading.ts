/** Stages masquerading and the manual's NetworkPolicy with firewall rules, which need no controller. */
import { parse } from "yaml";
import { forClientsOfEast, serverPolicy } from "../policies/recipes.ts";
import { ClientPod, startService } from "../policies/workloads.ts";
import { addRule, type Scene } from "./faults.ts";

export const NAMESPACE = "bank";
/** The manual's policy protects this service. */
export const ADMITTING = "cart";
/** The same policy protects this service, but without the line for the nodes. */
export const BLOCKING = "stock";

interface IngressRule {
  readonly from: readonly { readonly ipBlock?: { readonly cidr: string } }[];
  readonly ports: readonly { readonly port: number }[];
}

/** Starts both services behind their rules, and a client whose nodes masquerade. The client must be in east. */
export async function startMasqueradedClient(scene: Scene): Promise<ClientPod> {
  const { server, client, undo } = scene;
  await Promise.all([server, client].map(({ kubectl }) => kubectl.ok(`create namespace ${NAMESPACE}`)));
  const between = `-s ${client.facts.podCidrs[0]} -d ${server.facts.podCidrs[0]}`;
  await addRule(client.facts.nodes, `POSTROUTING -t nat ${between} -j MASQUERADE --random-fully`, undo);
  const pod = new ClientPod(client, NAMESPACE);
  await Promise.all([
    pod.start(),
    startBehind(scene, ADMITTING, serverPolicy(ADMITTING)),
    startBehind(scene, BLOCKING, serverPolicy(BLOCKING, "nodes")),
  ]);
  return pod;
}

/** Starts a service, and drops the connections from the other cluster that the policy's addresses and ports do not admit. */
async function startBehind({ server, undo }: Scene, service: string, policy: string): Promise<void> {
  const { ingress } = (parse(forClientsOfEast(policy)) as { spec: { ingress: [IngressRule] } }).spec;
  const sources = ingress[0].from.flatMap(({ ipBlock }) => ipBlock?.cidr ?? []).join();
  const ports = ingress[0].ports.map(({ port }) => port).join();
  const pods = await startService(server, service, NAMESPACE);
  const connections = `FORWARD -t mangle -i eth0 -d ${pods.join()} -p tcp --syn`;
  await addRule(server.facts.nodes, `${connections} -j DROP`, undo);
  await addRule(
    server.facts.nodes,
    `${connections} -s ${sources} -m multiport --dports ${ports} -j RETURN`,
    undo,
  );
}
