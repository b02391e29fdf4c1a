import { isIP } from "node:net";

const LOOPBACK_ADDRESS = /^(::1$|(::ffff:)?127\.)/;
/**
 * Names that no web site can have: a single label, and the names of localhost and of Kubernetes. The last pattern is
 * `service.name-space`: only internationalised top-level domains (`xn--`) contain a hyphen.
 */
const PRIVATE_NAME = /^[^.]*$|\.(localhost|svc|cluster\.local|clusterset\.local)$|\.(?!xn--)[^.-]+-[^.]+$/;

/**
 * Whether a request may read the routes that list services. A browser reaches a loopback address in the demo and through a port
 * forward, so any web site could read them there by pointing its own name at 127.0.0.1 (DNS rebinding). Other addresses accept
 * every name, because an administrator has opened them for Services and Ingresses.
 * @param hostname the header `Host`, without the port
 * @param localAddress the address at which the connection was accepted
 * @param allowed the setting `status.allowedHosts`
 */
export function isAllowedHost(hostname: string, localAddress: string, allowed: readonly string[]): boolean {
  if (!LOOPBACK_ADDRESS.test(localAddress) || allowed.includes("*")) return true;
  const name = hostname.toLowerCase().replace(/\.$/, "");
  return isIP(name.replace(/^\[|\]$/g, "")) > 0 || PRIVATE_NAME.test(name) || allowed.includes(name);
}
