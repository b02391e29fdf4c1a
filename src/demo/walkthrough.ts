import { dirname, relative } from "node:path";
import { CLI_COMMAND } from "../config/command-names.ts";
import { table } from "../text/safe-text.ts";
import { shellWord } from "../text/shell-word.ts";
import type { Demo, RunningCluster } from "./demo.ts";
import { DEMO_HOST } from "./ports.ts";
import { CART_NAME } from "./requests/client-server.ts";
import { exampleFolder } from "./seed.ts";

/** Text that the demo prints when it is ready, if it was started with `--separate`. */
export function joinWalkthrough({ clusters, kubeconfig }: Demo, seconds: number): string {
  return `${clusterTable(clusters)}

Ready after ${seconds.toFixed(1)} s. The clusters do not know each other yet. In another terminal, with kubectl:

  export KUBECONFIG=${shownPath(kubeconfig)}
  ${CLI_COMMAND} join --contexts ${clusters.map(({ id }) => id).join(",")}
  kubectl --context east get clustersetmembers.causeway.dev
  ${requestFromNorth(clusters)}

Ctrl-C stops the demo.`;
}

/** Text that the demo prints when it is ready, with commands for the user. */
export function walkthrough({ clusters, kubeconfig }: Demo, seconds: number): string {
  const folder = shownPath(dirname(kubeconfig));
  const request = requestFromNorth(clusters);
  return `Ready after ${seconds.toFixed(1)} s. east and west export the service cart.
Watch the requests of a client in north in a browser: ${clientOfNorth(clusters)}
Or send one from another terminal:
  ${request}

Cut the power of east. Some requests fail for seconds, then west answers all:
  rm ${folder}/power/east
  for i in $(seq 12); do
    ${request}
    sleep 1
  done
  touch ${folder}/power/east

Daemons and DNS are real; Kubernetes, kube-proxy and the pods are simulated.

${clusterTable(clusters)}

Status page: http://${DEMO_HOST}:${clusters[0]?.ports.http}/   Log: ${folder}/east/daemon.log
For kubectl: ${folder}/kubeconfig, and the files in ${shownPath(exampleFolder(dirname(kubeconfig)))}
Next: ${CLI_COMMAND} docs tutorial. Ctrl-C stops the demo.`;
}

/** Without `--noproxy`, curl sends even requests for 127.0.0.1 to the proxy in `http_proxy`. */
function requestFromNorth(clusters: readonly RunningCluster[]): string {
  return `curl --noproxy '*' ${clientOfNorth(clusters)}${CART_NAME}`;
}

function clientOfNorth(clusters: readonly RunningCluster[]): string {
  const north = clusters.find(({ id }) => id === "north");
  return `http://${DEMO_HOST}:${north?.ports.client}/`;
}

/** The relative or the absolute path, whichever is shorter, quoted for a shell. */
export function shownPath(file: string): string {
  const fromHere = relative(process.cwd(), file);
  return shellWord(fromHere.length < file.length ? fromHere : file);
}

function clusterTable(clusters: readonly RunningCluster[]): string {
  const rows = [
    ["CLUSTER", "REGION", "ZONES", "CLIENT", "DNS", "API", "GOSSIP", "HTTP", "DAEMON"],
    ...clusters
      .flatMap((cluster) => [cluster, ...cluster.others])
      .map(({ id, region, zones, ports: { client, dns, api, gossip, http }, daemon }) => [
        id,
        region,
        zones.join(","),
        ...[client, dns, api, gossip, http].map(String),
        `pid ${daemon.pid}`,
      ]),
  ];
  return table(rows).join("\n");
}
