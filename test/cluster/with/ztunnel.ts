import assert from "node:assert/strict";
import type { TestCluster } from "../support/test-cluster.ts";
import { requestIstiod } from "./istiod.ts";

interface PortList {
  readonly ports?: readonly { readonly servicePort: number; readonly targetPort?: number }[];
}

/** istiod's `/debug/ambientz`, as far as the tests read it. Addresses are texts in Base64. */
interface AmbientConfig {
  readonly services: readonly (PortList & {
    readonly namespace: string;
    readonly hostname: string;
    readonly addresses?: readonly { readonly address: string }[];
    readonly loadBalancing?: { readonly healthPolicy?: string };
  })[];
  readonly workloads: readonly {
    readonly addresses: readonly string[];
    readonly status?: string;
    readonly services?: Readonly<Record<string, PortList>>;
  }[];
}

/** Lists the endpoints that ztunnel would use for an address and port, by the rules of `load_balance` in its src/state.rs. */
export async function ztunnelEndpoints(
  cluster: TestCluster,
  ip: string,
  port: number,
): Promise<readonly string[]> {
  const { services, workloads } = (await requestIstiod(cluster, "/debug/ambientz")) as AmbientConfig;
  const service =
    services.find(({ addresses }) => addresses?.some(({ address }) => atob(address) === ip)) ??
    assert.fail(`ztunnel has no service at ${ip}`);
  const targetIn = ({ ports }: PortList) =>
    ports?.findLast(({ servicePort }) => servicePort === port)?.targetPort;
  const usesAll = service.loadBalancing?.healthPolicy === "ALLOW_ALL";
  const used = workloads.flatMap((workload) => {
    const own = workload.services?.[`${service.namespace}/${service.hostname}`];
    const target = own && (targetIn(own) ?? targetIn(service));
    return target && (usesAll || workload.status !== "UNHEALTHY")
      ? `${atob(workload.addresses[0]!)}:${target}`
      : [];
  });
  return used.sort();
}
