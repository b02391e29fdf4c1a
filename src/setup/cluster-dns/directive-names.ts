/** Reads the DNS names to which a directive of CoreDNS applies (https://coredns.io/plugins/). */
import { isInZone } from "../../model/network/reverse-zones.ts";
import { argumentsOf, named, nameOf, type Statement } from "./corefile.ts";
import { type Directive, zonesOf } from "./server-blocks.ts";

type ZoneReader = (args: readonly string[]) => readonly string[];

const allArguments: ZoneReader = (args) => args;
const firstArgument: ZoneReader = (args) => args.slice(0, 1);
const beforeColon: ZoneReader = (args) => args.map((each) => each.replace(/:.*/, ""));

/** Maps each CoreDNS plugin that answers queries to a function that finds the zones in its arguments. */
const ZONE_READERS: ReadonlyMap<string, ZoneReader> = new Map([
  ["auto", allArguments],
  ["azure", (args) => args.map((each) => each.replace(/^[^:]*:/, ""))],
  ["clouddns", beforeColon],
  ["etcd", allArguments],
  ["file", (args) => args.slice(1)],
  ["forward", firstArgument],
  ["grpc", firstArgument],
  ["hosts", (args) => args.slice(1)],
  ["k8s_external", allArguments],
  ["kubernetes", allArguments],
  ["multicluster", allArguments],
  ["nomad", firstArgument],
  ["route53", beforeColon],
  ["secondary", allArguments],
  ["template", (args) => args.slice(2)],
]);

export function namedZones(directive: Statement): readonly string[] {
  return ZONE_READERS.get(nameOf(directive))?.(argumentsOf(directive)).flatMap(zonesOf) ?? [];
}

/** Returns the names that a directive answers or changes, apart from its zones. A pattern stands for the name with which it ends. */
export function listedNames(directive: Directive): readonly string[] {
  switch (nameOf(directive)) {
    case "hosts":
      return hostNames(directive);
    case "template":
      return named(directive.body, "match").flatMap(argumentsOf).flatMap(endOfPattern);
    case "rewrite":
      return readRewrite(directive)?.from ?? [];
    default:
      return [];
  }
}

/** Reads `rewrite [stop|continue] name [MATCH_TYPE] FROM TO`, whose words can also stand in braces. Other rules keep the name. */
export function readRewrite(
  directive: Statement,
): { readonly from: readonly string[]; readonly to: readonly string[] } | undefined {
  if (nameOf(directive) !== "rewrite") return undefined;
  const words = [directive, ...directive.body].flatMap((each) => each.words.map(({ text }) => text));
  const [rule, ...args] = words.slice(/^(?:stop|continue)$/i.test(words[1] ?? "") ? 2 : 1);
  const [from = "", to = ""] = args.length === 2 ? args : args.slice(1);
  return rule?.toLowerCase() === "name" ? { from: endOfPattern(from), to: endOfPattern(to) } : undefined;
}

/** The plugin ignores the entries outside its zones. */
function hostNames(directive: Directive): readonly string[] {
  const zones = namedZones(directive);
  const inline = directive.body.filter((entry) => nameOf(entry) !== "fallthrough").flatMap(argumentsOf);
  const inFile = directive.hostsFile?.replaceAll(/#.*|^\s*[^\s#]+/gm, "").match(/\S+/g) ?? [];
  return [...inline, ...inFile]
    .flatMap((name) => zonesOf(name.replace(/^\*\./, "")))
    .filter((name) => zones.length === 0 || zones.some((zone) => isInZone(name, zone)));
}

/**
 * For example `svc.clusterset.local` for `^(.*)\.svc\.clusterset\.local\.$`. A pattern that matches only some names below its end,
 * such as `^legacy\.(.*)\.svc…`, is returned whole: see {@link isPattern}.
 */
function endOfPattern(pattern: string): readonly string[] {
  const plain = pattern.replaceAll(/\\\.|\[\.\]/g, ".").replace(/\.?\??\$?$/, "");
  const end = plain.split(/[^\w.-]/).at(-1)!;
  const matchesAll = ["a", "a.b", "a.b.svc"].some((start) => mayMatch(plain, start + end));
  return end.startsWith(".") && isPattern(plain) && !matchesAll ? [plain] : zonesOf(end.replace(/^\./, ""));
}

/** Whether a result of {@link listedNames} is a regular expression instead of a DNS name. */
export function isPattern(name: string): boolean {
  return /[^\w.-]/.test(name);
}

/** A pattern that JavaScript cannot read counts as matching. Go has other forms for flags and named groups. */
export function mayMatch(pattern: string, name: string): boolean {
  try {
    return new RegExp(pattern.replaceAll("(?i)", "").replaceAll("(?P<", "(?<"), "i").test(name);
  } catch {
    return true;
  }
}
