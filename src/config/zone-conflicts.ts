/** Labels that the DNS server uses directly below a zone. */
const RESERVED_LABELS = ["svc", "dns", "dns-version"];

/**
 * Checks the names in `dns.zones` for conflicts with each other.
 * @param zones in lower case, without a final dot
 * @returns a description of the first conflict, or undefined
 */
export function findZoneConflict(zones: readonly string[]): string | undefined {
  for (const zone of zones) {
    if (zones.indexOf(zone) !== zones.lastIndexOf(zone)) return `"${zone}" is listed twice`;
    const hidden = zones.find((other) => isReservedIn(other, zone));
    if (hidden !== undefined)
      return `"${zone}" cannot be a zone: "${hidden}" uses this name for its services`;
    const parent = zone.slice(zone.indexOf(".") + 1);
    const above = zones.find((other) => parent.endsWith(`.${other}`));
    if (above !== undefined && !zones.includes(parent))
      return `"${zone}" is in "${above}", which would answer that "${parent}" does not exist: add "${parent}", or remove one of the two`;
  }
  return undefined;
}

/** Whether `name` is at or below one of the reserved labels of `zone`. */
function isReservedIn(zone: string, name: string): boolean {
  return RESERVED_LABELS.some((label) => `.${name}`.endsWith(`.${label}.${zone}`));
}
