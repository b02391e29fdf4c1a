/** The proxy of a service mesh accepts a connection before it tries the server, so a connection without a request proves nothing. */
import { CLOSED_PORT } from "../../health/scopes.ts";
import { ISTIO_MODE_LABEL } from "../../model/well-known-labels.ts";
import { CLI_COMMAND } from "../../runtime/command-names.ts";
import type { KubeObject, Pod } from "../../setup/object-types.ts";
import { fields, items, text } from "../../text/json.ts";
import { listText } from "../../text/printable.ts";
import type { CaseResult } from "./cases.ts";
import type { Probe } from "./probe.ts";
import type { ProbeClient } from "./probe-clients.ts";

const AMBIENT = "Istio's ambient mode";
/** Istio's CNI plugin sets this annotation on the pods that it redirects to ztunnel. */
const REDIRECTION_ANNOTATION = "ambient.istio.io/redirection";
/** The meshes by the name of the container that they inject. */
const SIDECARS: ReadonlyMap<string, string> = new Map([
  ["istio-proxy", "Istio's sidecar mode"],
  ["linkerd-proxy", "Linkerd"],
]);
export const NETWORK_CAUSES = "routes, firewalls and NetworkPolicies";

/** Names the mesh of a test pod. @param namespace undefined if the user may not read it */
export function findMesh({ metadata, spec }: Pod, namespace: KubeObject | undefined): string | undefined {
  const containers = [...spec.containers, ...items(fields(spec).initContainers)];
  const [sidecar] = containers.flatMap((each) => SIDECARS.get(text(fields(each).name)) ?? []);
  const isAmbient =
    metadata.annotations?.[REDIRECTION_ANNOTATION] === "enabled" ||
    namespace?.metadata.labels?.[ISTIO_MODE_LABEL] === "ambient";
  return sidecar ?? (isAmbient ? AMBIENT : undefined);
}

/** Lists what the user should check after a failed connection from or between these test pods. */
export function listCauses(...probes: readonly Probe[]): string {
  const mesh = probes.find((each) => each.mesh !== undefined)?.mesh;
  return mesh === undefined
    ? NETWORK_CAUSES
    : `whether ${mesh} demands mutual TLS, and then ${NETWORK_CAUSES}`;
}

/** Finds out whether a proxy accepts the connections of one test pod. It also finds unknown meshes, and a mesh around the servers. */
export class ProxyCheck {
  readonly #probe: Probe;
  readonly #client: ProbeClient;
  /** Each cluster is tried once, because a firewall makes the attempt last until its timeout. */
  readonly #acceptsClosedPort = new Map<string, Promise<boolean>>();

  constructor(probe: Probe, client: ProbeClient) {
    this.#probe = probe;
    this.#client = client;
  }

  /**
   * @param servers addresses that have accepted a connection
   * @returns the result that replaces a pass, if those connections could not fail
   */
  async findUntested(
    servers: readonly { readonly cluster: string; readonly host: string }[],
  ): Promise<Pick<CaseResult, "result" | "message" | "cause"> | undefined> {
    const untested = (why: string) =>
      ({ result: "skipped", cause: "proxy", message: `not tested: ${why}` }) as const;
    const { mesh } = this.#probe;
    if (mesh !== undefined) return untested(`the proxy of ${mesh} accepts every connection`);
    const results = await Promise.all(
      servers.map(({ cluster, host }) =>
        this.#acceptsClosedPort.getOrInsertComputed(cluster, () => this.#dial(host)),
      ),
    );
    const clusters = new Set(servers.flatMap(({ cluster }, at) => (results[at] ? cluster : [])));
    if (clusters.size === 0) return undefined;
    return untested(
      `a proxy accepts every connection to ${listText([...clusters])}, even at the closed port ${CLOSED_PORT}`,
    );
  }

  async #dial(host: string): Promise<boolean> {
    return (await this.#client.packets?.dialAddress({ host, port: CLOSED_PORT }).catch(() => false)) === true;
  }
}

/** Says which test pods were in a mesh, and what the run has left untested because of one. */
export function meshNotes(probes: readonly Probe[], cases: readonly CaseResult[]): readonly string[] {
  const { namespace } = probes[0]!;
  const clustersOf = (some: readonly Probe[]) => listText(some.map(({ site }) => site.id));
  const notes: string[] = [];
  for (const [mesh, members] of Map.groupBy(probes, (each) => each.mesh)) {
    const inAmbientClusters = members.filter(({ isClusterAmbient }) => isClusterAmbient);
    if (mesh !== undefined)
      notes.push(
        `Namespace ${namespace} uses ${mesh} in ${clustersOf(members)}. If it demands mutual TLS, as with STRICT, it can refuse other clusters while local pods work: ${CLI_COMMAND} docs platforms`,
      );
    else if (inAmbientClusters.length > 0)
      notes.push(
        `${AMBIENT} in ${clustersOf(inAmbientClusters)} was not tested. To test it, name a namespace of the mesh with -n.`,
      );
  }
  if (cases.some(({ cause }) => cause === "proxy"))
    notes.push(
      `Behind a proxy, only a request shows whether a service works. Send one from a client's pod, or between test pods: ${CLI_COMMAND} verify --contexts HERE,PEER -n ${namespace}`,
    );
  return notes;
}
