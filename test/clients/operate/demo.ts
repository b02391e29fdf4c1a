import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after } from "node:test";
import type { Demo, DemoOptions } from "../../../src/demo/demo.ts";
import { status, untilStarted } from "../../daemon/demo-clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { findKubectl, Kubectl } from "../kubectl.ts";

export const CONTEXTS = "--contexts east,west,north";
const FIRST_PORT_BASE = 14_307;
/** In east and in west, `cart` has two pods. */
const CART_ENDPOINTS = "2,2";

/** Starts a demo for the tests of one file, and lets the commands of this process use it. */
export async function useDemo(
  options: Partial<DemoOptions>,
): Promise<{ demo: Demo; folder: string; kubectl: Kubectl }> {
  const parts = new AsyncDisposableStack();
  after(() => parts.disposeAsync());
  const program = await findKubectl();
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-commands-`)).path;
  const demo = parts.use(await startDemoOnFreePorts(FIRST_PORT_BASE, { ...options, folder }));
  Object.assign(process.env, {
    KUBECONFIG: demo.kubeconfig,
    KUBECACHEDIR: `${folder}/cache`,
    PATH: `${dirname(program)}:${process.env.PATH}`,
  });
  await untilStarted(demo);
  await untilUndisturbed(demo);
  return { demo, folder, kubectl: new Kubectl(program, demo.kubeconfig, folder) };
}

/** Waits until all clusters are connected, and import only `cart`, with all its endpoints. */
export async function untilUndisturbed({ clusters }: Demo): Promise<void> {
  for (const cluster of clusters)
    await eventually(`${cluster.id} is undisturbed`, async () => {
      const { self, peers, imports } = await status(cluster);
      const usable = imports.flatMap((each) =>
        each.clusters.map(({ ready, standing }) => (standing ? 0 : ready)),
      );
      const connected = peers.filter(({ verdict, restriction }) => verdict === "connected" && !restriction);
      return connected.length === 2 && !self.restriction && usable.join() === CART_ENDPOINTS;
    });
}
