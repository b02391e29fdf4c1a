/** Parses the names by which clients know a service, as they appear in settings and logs. */
import { isServiceName, nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";

/** The zone of Kubernetes' own names, unless the cluster's administrator has changed it. */
export const CLUSTER_ZONE = "cluster.local";
export const DEFAULT_ZONE = "clusterset.local";
const MAX_NAME_LENGTH = 253;

/** One way to read a DNS name: `[PREFIX.]NAME.NAMESPACE[.svc][.ZONE]`. */
export interface ClientName {
  /** The whole name, in lower case and without a final dot. */
  readonly host: string;
  readonly service: ServiceName;
  /** The labels before the service, such as `db-0.west` or `_sql._tcp`. */
  readonly prefix: string;
  readonly hasSvc: boolean;
  /** Empty for a short name such as `cart.shop`, which a pod's resolver completes. */
  readonly zone: string;
}

/** Also matches `jdbc:postgresql://`, and gRPC's `dns:///`, which `URL` reads as a path. */
const SCHEME = /^[a-z][\w+.:-]*:\/\/+/;
/** What follows the port. A list without options, such as `cart.shop,db.shop`, must not be read as its first service. */
const PATH_OR_OPTIONS = /[/?#;].*|[,\s].*=.*/s;
/** A target of xDS can name its port, as in `cart.shop:http`. */
const PORT_NAME = /(?<=\.[^.]*):[a-z][a-z\d-]*$/;

/** A connection string of keywords, such as `host=db.shop port=5432` or `Server=db.shop;Password=…`. */
const KEYWORDS = /^[\w ]+=/;
/** The value of an option such as `password`, and all that follows. An @ in it must not pass for the end of a user name. */
const PASSWORD_VALUE = /(?<=[\s;,?&.](?:pass|passwd|password|pwd) *=).*/s;
/** `USER:PASSWORD@`. A password can have an @ or a slash that is not escaped. A path or a property can have an @, but follows a host. */
const USER_INFO = /^(?![^:@/?#]*(:\d+)?[/?#;,\s])[^@]*(@[^@/?#]*|@[^@.:=]*)*@/;

/**
 * Removes all parts of a URL or a connection string except its host and port, so that no message repeats a password.
 * `NAMESPACE/NAME` stays as it is.
 */
export function splitAddress(text: string): { readonly host: string; readonly port: number | undefined } {
  const whole = text.trim().toLowerCase();
  const lower = KEYWORDS.test(whole) ? addressInKeywords(whole) : whole.replace(PASSWORD_VALUE, "");
  const isAddress = /^[^/]*[.:]/.test(lower);
  const authority = lower.replace(SCHEME, "").replace(USER_INFO, "");
  const address = isAddress ? authority.replace(PATH_OR_OPTIONS, "").replace(PORT_NAME, "") : lower;
  const [, host = "", port] = /^(.*?)\.?(?::(\d{1,5}))?$/s.exec(address) ?? [];
  return { host, port: port === undefined ? undefined : Number(port) };
}

/** @returns `HOST[:PORT]`; empty if there is no host */
function addressInKeywords(text: string): string {
  const host = /(?:^|[\s;])(?:host|server) *= *'?([\w.:-]+)/.exec(text)?.[1];
  const port = /(?:^|[\s;])port *= *'?(\d+)/.exec(text)?.[1];
  return host === undefined || port === undefined ? (host ?? "") : `${host}:${port}`;
}

/** Quotes the name in a text for an error message. Anything but a name is left out, because it can be a password. */
export function quoteName(text: string): string {
  const name = [text, splitAddress(text).host].find((each) => /^[\w./-]+$/.test(each));
  return name === undefined && text !== ""
    ? "a text that may contain a password"
    : JSON.stringify(name ?? text);
}

/** Whether an argument is a URL with a user, or has the options of a connection string. */
export function mayHavePassword(text: string): boolean {
  return /[@=]/.test(text);
}

/** Quotes a wrong argument for an error message. Of a connection string, it quotes only the name. */
export function quoteArgument(text: string): string {
  return mayHavePassword(text) ? quoteName(text) : JSON.stringify(text);
}

/** Returns all ways to read a name. There are several if it lacks the label `svc`, or if a cluster, service or zone has that name. */
export function readingsOf(host: string): readonly ClientName[] {
  const labels = host.split(".");
  if (host.length > MAX_NAME_LENGTH || !labels.every((label) => /^[\w-]+$/.test(label))) return [];
  const all = labels.slice(1).flatMap((namespace, at) => {
    const service = `${namespace}/${labels[at]}`;
    const hasSvc = labels[at + 2] === "svc";
    const prefix = labels.slice(0, at).join(".");
    const zone = labels.slice(at + (hasSvc ? 3 : 2)).join(".");
    return isServiceName(service) ? { host, service, prefix, hasSvc, zone } : [];
  });
  return all.some(({ hasSvc }) => hasSvc) ? all.filter(({ hasSvc }) => hasSvc) : all;
}

export function formatName(service: ServiceName, zone: string, prefix = ""): string {
  return `${prefix && `${prefix}.`}${nameOf(service)}.${namespaceOf(service)}.svc.${zone}`;
}
