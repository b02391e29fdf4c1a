import { Resolver } from "node:dns/promises";
import { nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import { bodyOf, type DaemonClient } from "../operate/daemon-client.ts";
import type { Replica } from "../operate/replicas.ts";
import { CONTROL_PORT } from "./probe-objects.ts";

/** A test client in one cluster. It resolves a service and connects to it, as an application does. */
export interface ProbeClient {
  readonly sendsPackets: boolean;
  /** @returns the addresses of the service's DNS name */
  resolve(service: ServiceName): Promise<readonly string[]>;
  /** @returns the cluster that a new connection reaches */
  reach(service: ServiceName): Promise<string>;
  /** Opens a TCP connection and closes it. Absent unless `sendsPackets`. */
  readonly dial?: (service: ServiceName, port: number) => Promise<unknown>;
}

const DNS_TIMEOUT_MS = 2_000;

function dnsNameOf(service: ServiceName, zone: string): string {
  return `${nameOf(service)}.${namespaceOf(service)}.svc.${zone}`;
}

/** @param pods client that forwards ports to pods in the namespace of the probe pod */
export function podClient(pods: DaemonClient, pod: Replica, zone: string): ProbeClient {
  const send = async (instruction: string, service: ServiceName) =>
    bodyOf(await pods.getFrom(pod, `/${instruction}/${dnsNameOf(service, zone)}`, { port: CONTROL_PORT }));
  return {
    sendsPackets: true,
    resolve: async (service) => (await send("resolve", service)).split(","),
    reach: (service) => send("connect", service),
    dial: (service, port) => send(`dial/${port}`, service),
  };
}

/**
 * Client for the demo, whose pods run no processes. It queries the daemon's DNS server directly. Instead of connecting to a
 * service, it reads from the daemon's status where the traffic would go.
 */
export function demoClient(daemon: DaemonClient, dnsPort: number, zone: string): ProbeClient {
  return {
    sendsPackets: false,
    resolve(service) {
      // Each query has a new resolver, because a resolver caches answers.
      const resolver = new Resolver({ timeout: DNS_TIMEOUT_MS, tries: 1 });
      resolver.setServers([`127.0.0.1:${dnsPort}`]);
      return resolver.resolve4(dnsNameOf(service, zone));
    },
    async reach(service) {
      const { imports } = await daemon.detailedStatus();
      const share = imports.find((each) => each.service === service)?.traffic?.shares[0];
      if (share === undefined) throw new Error("no endpoints");
      return share.cluster;
    },
  };
}
