import { dirname, relative } from "node:path";
import { SOURCE_CLUSTER_LABEL, SOURCE_SERVICE_LABEL } from "../model/well-known-labels.ts";
import { CLI_COMMAND } from "../runtime/command-names.ts";
import { table } from "../text/safe-text.ts";
import type { Demo, RunningCluster } from "./demo.ts";
import { DEMO_HOST } from "./ports.ts";
import { exampleFolder } from "./seed.ts";

/** Text that the demo prints when it is ready, if it was started with `--separate`. */
export function joinWalkthrough({ clusters, kubeconfig }: Demo, seconds: number): string {
  const north = clusters.find(({ id }) => id === "north");
  return `${clusterTable(clusters)}

Ready after ${seconds.toFixed(1)} s. The clusters do not know each other yet. In another terminal:

  export KUBECONFIG=${shownPath(kubeconfig)}
  ${CLI_COMMAND} join --contexts ${clusters.map(({ id }) => id).join(",")}
  kubectl --context east get clustersetmembers
  dig +short @${DEMO_HOST} -p ${north?.ports.dns} cart.shop.svc.clusterset.local

Ctrl-C stops the demo.`;
}

/** Text that the demo prints when it is ready, with commands for the user. */
export function walkthrough({ clusters, kubeconfig }: Demo, seconds: number): string {
  const find = (id: string) => clusters.find((cluster) => cluster.id === id);
  const port = (id: string) => find(id)?.ports.dns;
  const west = find("west");
  const pids = west === undefined ? "" : [west, ...west.others].map(({ daemon }) => daemon.pid).join(" ");
  const folder = shownPath(kubeconfig).replace(/kubeconfig$/, "");
  const examples = shownPath(exampleFolder(dirname(kubeconfig)));
  return `${clusterTable(clusters)}

All on ${DEMO_HOST}. Status page: http://${DEMO_HOST}:${clusters[0]?.ports.http}/
Log: ${folder}east/daemon.log

Ready after ${seconds.toFixed(1)} s. Three clusters share services; cart is exported from east and west.
In another terminal:

  export KUBECONFIG=${folder}kubeconfig

Export orders, which runs in east only, and resolve it in north:
  kubectl --context east apply -f ${examples}/orders-export.yaml
  kubectl --context north -n shop get serviceimports
  dig +short @${DEMO_HOST} -p ${port("north")} orders.shop.svc.clusterset.local

Scale cart to zero in east: the name keeps its IP, west's endpoints remain:
  kubectl --context east -n shop scale deployment cart --replicas=0; sleep 2
  dig +short @${DEMO_HOST} -p ${port("north")} cart.shop.svc.clusterset.local
  kubectl --context north -n shop get endpointslices \\
    -l ${SOURCE_SERVICE_LABEL}=cart -L ${SOURCE_CLUSTER_LABEL}
  kubectl --context east -n shop scale deployment cart --replicas=2

Pause west's daemon. Within 8 s, the others treat west as unreachable, and DNS still answers:
  kill -STOP ${pids}
  kubectl --context east wait clustersetmember west --for=jsonpath='{.status.verdict}'=unreachable
  kubectl --context east get clustersetmembers
  dig +short @${DEMO_HOST} -p ${port("east")} cart.shop.svc.clusterset.local
  kill -CONT ${pids}

Restart it. Traffic to west's endpoints continues:
  kill -TERM ${pids}

Ctrl-C stops the demo.`;
}

/** The relative or the absolute path, whichever is shorter. */
export function shownPath(file: string): string {
  const fromHere = relative(process.cwd(), file);
  return fromHere.length < file.length ? fromHere : file;
}

function clusterTable(clusters: readonly RunningCluster[]): string {
  const rows = [
    ["CLUSTER", "REGION", "ZONES", "DNS", "API", "GOSSIP", "HTTP", "DAEMON"],
    ...clusters
      .flatMap((cluster) => [cluster, ...cluster.others])
      .map(({ id, region, zones, ports: { dns, api, gossip, http }, daemon }) => [
        id,
        region,
        zones.join(","),
        ...[dns, api, gossip, http].map(String),
        `pid ${daemon.pid}`,
      ]),
  ];
  return table(rows).join("\n");
}
