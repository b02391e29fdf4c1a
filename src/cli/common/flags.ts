import { isDnsLabel, isServiceName, type ServiceName } from "../../model/names.ts";
import { usageError } from "../../setup/usage-error.ts";
import { parseChoice, parseSeconds } from "../options.ts";
import { type ClientName, quoteName, readingsOf, splitAddress } from "./client-name.ts";

/** Parses a duration that must not be zero. */
export function parseDurationMs(flag: string, text: string, maxSeconds?: number): number {
  const seconds = parseSeconds(flag, text, maxSeconds);
  if (seconds === 0) throw usageError(`${flag} must be at least 1s: got ${JSON.stringify(text)}`);
  return seconds * 1_000;
}

export function parsePort(flag: string, text: string): number {
  if (/^[1-9]\d{0,4}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw usageError(`${flag} must be a port from 1 to 65535: got ${JSON.stringify(text)}`);
}

export function parseNamespace<T extends string | undefined>(flag: string, text: T): T {
  if (text === undefined || isDnsLabel(text)) return text;
  throw usageError(`${flag} must be the name of a namespace: got ${JSON.stringify(text)}`);
}

/** Checks that a list is not empty. */
export function parseNames(flag: string, names: readonly string[] = []): readonly string[] {
  if (names.length === 0) throw usageError(`${flag} needs at least one name (see --help)`);
  return names;
}

/** @returns the listed items in the order of `choices`; all choices if `names` is undefined */
export function parseChoices<T extends string>(
  flag: string,
  names: readonly string[] | undefined,
  choices: readonly T[],
): readonly T[] {
  if (names === undefined) return choices;
  const listed = parseNames(flag, names).map((item) => parseChoice(flag, item, choices));
  return choices.filter((choice) => listed.includes(choice));
}

/**
 * Parses `shop/cart`, `cart.shop.svc.clusterset.local`, or `cart` with a namespace. It refuses the name of a pod, because a command
 * such as `promote` would change the whole service.
 */
export function parseService(text: string, namespace: string | undefined): ServiceName {
  const { host } = splitAddress(text);
  const isOwnName = ({ prefix, hasSvc, zone }: ClientName) => prefix === "" && (hasSvc || zone === "");
  const key = readingsOf(host).find(isOwnName)?.service ?? host;
  const service = key.includes("/") || namespace === undefined ? key : `${namespace}/${key}`;
  if (!isServiceName(service))
    throw usageError(
      `The service must be NAMESPACE/NAME, its DNS name, or NAME with --namespace: got ${quoteName(text)}`,
    );
  if (namespace !== undefined && !service.startsWith(`${namespace}/`))
    throw usageError(`Service ${service} is not in --namespace ${namespace}`);
  return service;
}

/** Returns the value of `-n`, or the namespace in a text that may name a service. The command itself reports an invalid one. */
export function findServiceNamespace(text: string, flag: string | undefined): string | undefined {
  const { host } = splitAddress(text);
  const namespace = flag ?? /^([^/]+)\//.exec(readingsOf(host)[0]?.service ?? host)?.[1];
  return namespace !== undefined && isDnsLabel(namespace) ? namespace : undefined;
}
