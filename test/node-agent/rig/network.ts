import { Namespace } from "./namespace.ts";

/** Each subnet has the node at 1, and its other end at 2. */
const SUBNETS = {
  pod: 1,
  primary: 2,
  standby: 3,
  outside: 4,
  deleted: 5,
  bypass: 8,
  tunnel: 9,
  services: 96,
} as const;
type Subnet = keyof typeof SUBNETS;

export interface Family {
  readonly name: string;
  /** Its keyword in `nft`. */
  readonly ip: string;
  readonly flag: string;
  readonly bits: number;
  readonly address: (subnet: Subnet, host: number) => string;
}

export const FAMILIES: readonly Family[] = [
  {
    name: "IPv4",
    ip: "ip",
    flag: "-4",
    bits: 24,
    address: (subnet, host) => `10.0.${SUBNETS[subnet]}.${host}`,
  },
  {
    name: "IPv6",
    ip: "ip6",
    flag: "-6",
    bits: 64,
    address: (subnet, host) => `fd00:${SUBNETS[subnet]}::${host}`,
  },
];

/** The servers in `primary`. Each has a ClusterSet IP with the same number. */
export const SERVERS = Array.from({ length: 35 }, (_, at) => 10 + at);
/** The servers that clients outside the node use, by the way that their packets take. */
export const FORWARDED = { nodePort: 30, routed: 31, tunnel: 32 } as const;
/** The replies of these servers can bypass the node, so it neither masquerades their connections nor drops invalid packets. */
export const BYPASSING = [40, 41, 42, 43, 44] as const;
export const NODE_PORT = 30_080;
/** An address that the node gets during a scene, in the subnet `outside`. */
export const LATER_ADDRESS = 9;
/** A second address of the pod. */
export const NEIGHBOUR = 3;

export interface Variant {
  readonly hasBridge?: true;
  readonly masquerades?: true;
  /** The shortest retransmission timeout, which grows with the round trip. */
  readonly rtoMs?: number;
}

/** A node with rules like those of kube-proxy, between its pods, two other clusters and a machine outside. */
export class Network {
  readonly node = new Namespace();
  readonly pod = new Namespace();
  /** A pod that a scene deletes. */
  readonly deleted = new Namespace();
  readonly primary = new Namespace();
  readonly standby = new Namespace();
  readonly outside = new Namespace();
  #outages = 0;

  constructor(variant: Variant) {
    for (const name of ["ipv4/ip_forward", "ipv6/conf/all/forwarding"]) this.node.set(name, 1);
    for (const name of ["pod", "deleted", "primary", "standby", "outside"] as const)
      this.#attach(name, variant);
    this.pod.ip(...assign("eth0", "pod", NEIGHBOUR));
    this.primary.ip(...SERVERS.flatMap((server) => assign("eth0", "primary", server)));
    this.#addOutsideRoutes();
    this.#addBypass();
    const exceptions = matching("daddr", BYPASSING).map((match) => `${match} accept`);
    this.node.nft(chain("filter", "forward", 0, [...exceptions, "ct state invalid drop"]));
    this.primary.nft(chain("filter", "input", 0, [...exceptions, "ct state invalid drop"]));
    if (variant.masquerades)
      this.node.nft(
        chain("nat", "postrouting", 100, [
          ...exceptions,
          'oifname { "to-primary", "to-standby" } masquerade fully-random',
        ]),
      );
    this.sendTrafficTo("primary");
  }

  sendTrafficTo(cluster: "primary" | "standby"): void {
    const rules = FAMILIES.flatMap(({ ip, name, address }) => [
      `meta nfproto ${name.toLowerCase()} tcp dport ${NODE_PORT} dnat ${ip} to ${address("primary", FORWARDED.nodePort)}`,
      ...SERVERS.map(
        (server) =>
          `${ip} daddr ${address("services", server)} dnat ${ip} to ${address(cluster, cluster === "primary" ? server : 2)}`,
      ),
    ]);
    for (const hook of ["prerouting", "output"])
      this.node.nft(
        chain("nat", hook, -100, []),
        `flush chain inet nat ${hook}`,
        chain("nat", hook, -100, rules),
      );
  }

  /** Drops the TCP packets that some servers receive, and those that they send unless a condition selects a port. */
  drop(servers: readonly number[], condition = ""): void {
    const rules = (field: "saddr" | "daddr") =>
      matching(field, servers).map((match) => `${match} ${condition} drop`);
    this.primary.nft(
      chain("filter", "prerouting", -400, rules("daddr")),
      chain("filter", "postrouting", -400, rules("saddr")),
    );
  }

  /** Returns a condition that is true for some time. The kernel measures it, so a busy machine does not extend an outage. */
  during(seconds: number, place = this.primary): string {
    const set = `outage${this.#outages++}`;
    place.nft(
      `add set inet filter ${set} { type mark; flags timeout; elements = { 0 timeout ${seconds}s }; }`,
    );
    return `meta mark @${set}`;
  }

  dropOnNode(matches: readonly string[]): void {
    this.node.nft(...matches.map((match) => `add rule inet filter forward ${match} drop`));
  }

  addLaterAddress(): void {
    this.node.ip(...assign("to-outside", "outside", LATER_ADDRESS));
  }

  bypassNode(servers: readonly number[]): void {
    for (const { flag, address } of FAMILIES)
      this.primary.run(
        `ip ${flag} -batch -`,
        servers.map(
          (server) => `rule add from ${address("primary", server)} to ${address("pod", 2)} table 7`,
        ),
      );
  }

  #attach(name: Subnet & keyof Network, { hasBridge, rtoMs = 200 }: Variant): void {
    const isBridged = hasBridge && name === "pod";
    this.node.ip(
      `link add to-${name} up type veth peer name eth0 netns ${this[name].path}`,
      ...(isBridged ? ["link add cni0 up type bridge", "link set to-pod master cni0"] : []),
      ...assign(isBridged ? "cni0" : `to-${name}`, name, 1),
    );
    const routes = FAMILIES.map(
      ({ address }) => `route add default via ${address(name, 1)} rto_min ${rtoMs}ms`,
    );
    this[name].ip("link set eth0 up", ...assign("eth0", name, 2), ...routes);
  }

  #addOutsideRoutes(): void {
    const tunnelTo = (host: number) =>
      `link add tunnel up type vxlan id 1 remote ${FAMILIES[0]!.address("outside", host)} dstport 4789`;
    this.node.ip(tunnelTo(2), ...assign("tunnel", "tunnel", 1));
    this.outside.ip(tunnelTo(1), ...assign("tunnel", "tunnel", 2));
    for (const { address } of FAMILIES) {
      this.node.ip(`route add default via ${address("outside", 2)}`);
      this.outside.ip(
        `route add ${address("primary", FORWARDED.tunnel)} via ${address("tunnel", 1)}`,
        `route add ${address("primary", FORWARDED.routed)} via ${address("outside", 1)} hoplimit 63`,
      );
    }
  }

  #addBypass(): void {
    this.primary.ip(
      `link add bypass up type veth peer name bypass netns ${this.pod.path}`,
      ...assign("bypass", "bypass", 1),
    );
    this.pod.ip("link set bypass up", ...assign("bypass", "bypass", 2));
    this.primary.ip(
      ...FAMILIES.map(({ address }) => `route add default via ${address("bypass", 2)} table 7`),
    );
    this.bypassNode(BYPASSING.slice(-1));
  }
}

/** Matches the TCP packets of some servers, once for each IP family. */
export function matching(field: "saddr" | "daddr", servers: readonly number[]): readonly string[] {
  return FAMILIES.map(
    ({ ip, address }) =>
      `meta l4proto tcp ${ip} ${field} { ${servers.map((each) => address("primary", each)).join()} }`,
  );
}

function assign(device: string, subnet: Subnet, host: number): readonly string[] {
  return FAMILIES.map(({ address, bits }) => `address add ${address(subnet, host)}/${bits} dev ${device}`);
}

function chain(type: "filter" | "nat", hook: string, priority: number, rules: readonly string[]): string {
  return `table inet ${type} { chain ${hook} { type ${type} hook ${hook} priority ${priority}\n${rules.join("\n")}\n}\n}`;
}
