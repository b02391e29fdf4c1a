import { mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname } from "node:path";
import type { Demo, DemoOptions, RunningCluster } from "../../../src/demo/demo.ts";
import { exportService, untilStarted } from "../../daemon/demo-clusters.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { findKubectl, Kubectl } from "../kubectl.ts";

/** The demo with three services: cart in east and west, orders only in east, and db only in west. */
export interface Shop extends AsyncDisposable {
  readonly demo: Demo;
  readonly east: RunningCluster;
  readonly west: RunningCluster;
  readonly north: RunningCluster;
  readonly kubectl: Kubectl;
  /** Cuts a link such as `east-west`, until the result is disposed of. */
  cut(link: string): Disposable;
}

const FIRST_PORT_BASE = 15_304;

/** Also sets the environment of this process, so that every command uses the demo. */
export async function openShop(options: Pick<DemoOptions, "replicas" | "programOf"> = {}): Promise<Shop> {
  await using parts = new AsyncDisposableStack();
  const program = await findKubectl();
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-monitoring-`)).path;
  const demo = parts.use(await startDemoOnFreePorts(FIRST_PORT_BASE, { ...options, folder, hasLinks: true }));
  const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];
  exportService(east, "orders");
  exportService(west, "db");
  await untilStarted(demo);
  process.env.KUBECONFIG = demo.kubeconfig;
  process.env.KUBECACHEDIR = `${folder}/cache`;
  process.env.PATH = dirname(program) + delimiter + process.env.PATH;
  const opened = parts.move();
  return {
    demo,
    east,
    west,
    north,
    kubectl: new Kubectl(program, demo.kubeconfig, folder),
    cut(link) {
      rmSync(`${folder}/links/${link}`);
      return { [Symbol.dispose]: () => writeFileSync(`${folder}/links/${link}`, "") };
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
