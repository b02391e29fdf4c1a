/** What the DNS server answers for a name below that of a service. The fields appear in `/explain`. */
export interface NameLookup {
  /** The data of its A, AAAA and SRV records: addresses, and `port 5432`. Empty if the name does not resolve. */
  readonly records: readonly string[];
  /** For a name without records: similar ones that have some, each without the name of the service. */
  readonly similar: readonly string[];
}
