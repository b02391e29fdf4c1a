import type { Random } from "../../../runtime/random.ts";
import { omit } from "../objects.ts";
import { AddressRange, type Family, familyOf } from "../validation/addresses.ts";
import { FieldErrors } from "../validation/field-errors.ts";
import { hasNodePorts, isHeadless } from "./service.ts";
import type { Service, ServicePort, ServiceSpec } from "./service-types.ts";

const NODE_PORT_FIRST = 30_000;
const NODE_PORT_LAST = 32_767;

/**
 * Allocates cluster IPs and node ports (kubernetes/kubernetes, pkg/registry/core/service/storage/alloc.go). The stored Services
 * determine which addresses and ports are in use, so nothing has to be released explicitly.
 */
export class ServiceAllocator {
  readonly #ranges: ReadonlyMap<Family, AddressRange>;
  readonly #primary: AddressRange;
  readonly #random: Random;
  readonly #used = new Set<string>();

  /** @param serviceCidrs one range, or one for each IP family, with the primary one first */
  constructor(serviceCidrs: readonly string[], random: Random) {
    const ranges = serviceCidrs.map((cidr) => new AddressRange(cidr));
    const [first] = ranges;
    if (!first) throw new Error("A cluster needs at least one service CIDR");
    this.#ranges = new Map(ranges.map((range) => [range.family, range]));
    this.#primary = first;
    this.#random = random;
  }

  /** ClusterIP of the Service `kubernetes`. */
  get apiServerIp(): string {
    return this.#primary.at(1);
  }

  /** Updates the addresses and ports in use after a Service was written or removed. */
  track(next: Service | undefined, previous: Service | undefined): void {
    for (const used of allocationsOf(previous)) this.#used.delete(used);
    for (const used of allocationsOf(next)) this.#used.add(used);
  }

  /**
   * Sets IP families, cluster IPs and node ports.
   * @param old the stored Service
   * @throws StatusError Invalid
   */
  allocate(next: Service, old: Service | undefined): Service {
    const errors = new FieldErrors();
    const spec = removeFieldsOfOtherTypes(keepAllocations(next.spec, old?.spec));
    const addressed = spec.type === "ExternalName" ? spec : this.#withAddresses(spec, old?.spec, errors);
    const ports = this.#withNodePorts(addressed, old, errors);
    errors.throwIfAny("Service", "", next.metadata.name);
    return { ...next, spec: { ...addressed, ...(ports ? { ports } : {}) } };
  }

  #withAddresses(spec: ServiceSpec, old: ServiceSpec | undefined, errors: FieldErrors): ServiceSpec {
    const allowsAnyFamily = isHeadless(spec) && !spec.selector;
    const ipFamilyPolicy = spec.ipFamilyPolicy ?? (allowsAnyFamily ? "RequireDualStack" : "SingleStack");
    const ipFamilies = this.#familiesOf(spec, ipFamilyPolicy, allowsAnyFamily);
    if (!allowsAnyFamily) this.#validateFamilies(ipFamilies, ipFamilyPolicy, errors);
    const requested = spec.clusterIPs ?? [];
    requested.forEach((ip, index) => {
      const before = old?.clusterIPs?.[index];
      if (before !== undefined && before !== ip)
        errors.invalid(`spec.clusterIPs[${index}]`, requested, "may not change once set");
    });
    if (!errors.isEmpty) return spec;
    const clusterIPs = isHeadless(spec)
      ? ["None"]
      : ipFamilies.map((family, index) => {
          const ip = requested[index];
          if (!ip) return this.#pickAddress(family, errors);
          if (!old?.clusterIPs?.includes(ip)) this.#validateAddress(ip, family, errors);
          return ip;
        });
    return { ...spec, ipFamilies, ipFamilyPolicy, clusterIP: clusterIPs[0] ?? "", clusterIPs };
  }

  #familiesOf(spec: ServiceSpec, policy: string, allowsAnyFamily: boolean): readonly Family[] {
    const ofAddresses = (spec.clusterIPs ?? []).flatMap((ip) => familyOf(ip) ?? []);
    const families = spec.ipFamilies?.length ? spec.ipFamilies : ofAddresses;
    const [first = this.#primary.family] = families;
    const second: Family = first === "IPv4" ? "IPv6" : "IPv4";
    if (families.length > 1) return families;
    return policy !== "SingleStack" && (allowsAnyFamily || this.#ranges.has(second))
      ? [first, second]
      : [first];
  }

  #validateFamilies(families: readonly Family[], policy: string, errors: FieldErrors): void {
    families.forEach((family, index) => {
      if (!this.#ranges.has(family))
        errors.invalid(`spec.ipFamilies[${index}]`, family, "not configured on this cluster");
    });
    if (policy === "SingleStack" && families.length > 1) {
      const detail =
        "must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified";
      errors.invalid("spec.ipFamilyPolicy", policy, detail);
    } else if (policy === "RequireDualStack" && this.#ranges.size < 2)
      errors.invalid("spec.ipFamilyPolicy", policy, "this cluster is not configured for dual-stack services");
  }

  #validateAddress(ip: string, family: Family, errors: FieldErrors): void {
    const refuse = (why: string) =>
      errors.invalid("spec.clusterIPs", [ip], `failed to allocate IP ${ip}: ${why}`);
    if (!this.#ranges.get(family)?.indexOf(ip))
      refuse("the provided network does not match the current range");
    else if (this.#used.has(ip)) refuse("provided IP is already allocated");
  }

  /** Prefers the upper part of the range, because the lower part is reserved for explicit requests (KEP-3070). */
  #pickAddress(family: Family, errors: FieldErrors): string {
    const range = this.#ranges.get(family) ?? this.#primary;
    const last = family === "IPv4" ? range.size - 2 : range.size - 1;
    const reserved = Math.min(Math.max(16, Math.floor(range.size / 16)), 256, Math.floor(range.size / 2));
    const isFree = (index: number) => !this.#used.has(range.at(index));
    const index = this.#firstFree(reserved, last, isFree) ?? this.#firstFree(1, reserved - 1, isFree);
    if (index !== undefined) return range.at(index);
    errors.invalid("spec.clusterIPs", null, "failed to allocate IP: range is full");
    return "";
  }

  #withNodePorts(
    spec: ServiceSpec,
    old: Service | undefined,
    errors: FieldErrors,
  ): readonly ServicePort[] | undefined {
    const own = new Set(allocationsOf(old));
    const given = new Set<string>();
    return spec.ports?.map((port, index) => {
      const { protocol = "TCP" } = port;
      if (!hasNodePorts(spec) && !port.nodePort) return port;
      const isFree = (number: number) =>
        !this.#used.has(`${protocol}/${number}`) && !given.has(`${protocol}/${number}`);
      const nodePort = port.nodePort || (this.#firstFree(NODE_PORT_FIRST, NODE_PORT_LAST, isFree) ?? 0);
      const refuse = (why: string) => errors.invalid(`spec.ports[${index}].nodePort`, nodePort, why);
      if (nodePort < NODE_PORT_FIRST || nodePort > NODE_PORT_LAST)
        refuse(
          `provided port is not in the valid range. The range of valid ports is ${NODE_PORT_FIRST}-${NODE_PORT_LAST}`,
        );
      else if (!own.has(`${protocol}/${nodePort}`) && !isFree(nodePort))
        refuse("provided port is already allocated");
      given.add(`${protocol}/${nodePort}`);
      return { ...port, nodePort };
    });
  }

  #firstFree(first: number, last: number, isFree: (number: number) => boolean): number | undefined {
    const count = last - first + 1;
    const start = Math.floor(this.#random() * count);
    for (let step = 0; step < count; step += 1) {
      const number = first + ((start + step) % count);
      if (isFree(number)) return number;
    }
    return undefined;
  }
}

/** Returns the cluster IPs of a Service, and its node ports in the form `TCP/30000`. */
function allocationsOf(service: Service | undefined): readonly string[] {
  const { clusterIPs = [], ports = [] } = service?.spec ?? {};
  const nodePorts = ports.flatMap(({ nodePort, protocol = "TCP" }) =>
    nodePort ? [`${protocol}/${nodePort}`] : [],
  );
  return [...clusterIPs.filter((ip) => ip !== "None"), ...nodePorts];
}

/** Keeps the allocated values that an update omits. A change from dual-stack to SingleStack releases the second cluster IP. */
function keepAllocations(spec: ServiceSpec, old: ServiceSpec | undefined): ServiceSpec {
  const isOther = spec.clusterIP !== old?.clusterIP;
  const single = spec.clusterIP && isOther ? [spec.clusterIP] : undefined;
  const hasNewList = spec.clusterIPs?.length && String(spec.clusterIPs) !== String(old?.clusterIPs);
  const clusterIPs = hasNewList ? spec.clusterIPs : single;
  if (!old || old.type === "ExternalName") return { ...spec, ...(clusterIPs ? { clusterIPs } : {}) };
  const ipFamilyPolicy = spec.ipFamilyPolicy ?? old.ipFamilyPolicy;
  const isReleased = ipFamilyPolicy === "SingleStack" && old.ipFamilyPolicy !== "SingleStack";
  const kept = <T>(list: readonly T[] | undefined, before: readonly T[] | undefined) => {
    const all = list ?? before ?? [];
    return isReleased && String(all) === String(before) ? all.slice(0, 1) : all;
  };
  const withNodePort = (port: ServicePort) => {
    const before = old.ports?.find((other) => other.port === port.port && other.protocol === port.protocol);
    const nodePort = port.nodePort ?? before?.nodePort;
    return nodePort ? { ...port, nodePort } : port;
  };
  return {
    ...spec,
    ...(ipFamilyPolicy ? { ipFamilyPolicy } : {}),
    ipFamilies: kept(spec.ipFamilies, old.ipFamilies),
    clusterIPs: kept(clusterIPs, old.clusterIPs),
    ...(spec.ports ? { ports: spec.ports.map(withNodePort) } : {}),
  };
}

/** Removes fields that belong to other types of Services. */
function removeFieldsOfOtherTypes(spec: ServiceSpec): ServiceSpec {
  if (spec.type === "ExternalName")
    return omit(spec, "clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy");
  if (spec.type === "NodePort" || spec.type === "LoadBalancer" || !spec.ports) return spec;
  return { ...spec, ports: spec.ports.map((port) => omit(port, "nodePort")) };
}
