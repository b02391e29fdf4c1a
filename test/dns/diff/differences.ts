import { isDeepStrictEqual } from "node:util";

import { TYPES } from "../wire.ts";
import type { Aspect } from "./compare.ts";
import { COREDNS } from "./coredns-differences.ts";
import type { Reply } from "./observe.ts";
import type { TestQuery } from "./questions.ts";
import { classOf, isError, typeOf } from "./reply-fields.ts";
import { readShape } from "./shape.ts";

export type ServerName = "bind" | "knot" | "nsd" | "coredns";

/** A difference between another server and this one, and why this one is right or equally good. */
export interface Difference {
  readonly servers: readonly ServerName[];
  readonly aspects: readonly Aspect[];
  readonly name: string;
  readonly because: string;
  /** Whether two different replies show this difference. */
  readonly when: (ours: Reply, theirs: Reply, query: TestQuery) => boolean;
}

/** Like {@link Difference}, for queries to which the other server does not reply. */
export interface Silence {
  readonly servers: readonly ServerName[];
  readonly name: string;
  readonly because: string;
  readonly when: (ours: Reply) => boolean;
}

export const SILENCES: readonly Silence[] = [
  {
    servers: ["knot"],
    name: "malformed and unsupported queries are dropped",
    because: "with an error, the client does not have to wait for a timeout (RFC 8906, 3)",
    when: isError,
  },
  {
    servers: ["bind"],
    name: "class CH is answered three times per second",
    because: "a denial reveals nothing, so it needs no limit (bind9, view _bind)",
    when: (ours) => classOf(ours) === 3,
  },
  {
    servers: ["bind"],
    name: "some queries with a malformed signature are dropped",
    because: "with an error, the client does not have to wait for a timeout (RFC 8906, 3)",
    when: isError,
  },
];

const ALL: readonly ServerName[] = ["bind", "knot", "nsd", "coredns"];
/** All aspects of the content of a reply. */
const CONTENT: readonly Aspect[] = [
  "rcode",
  "question",
  "answers",
  "authorities",
  "additionals",
  "flag aa",
  "flag tc",
  "opt",
  "opt options",
  "opt flags",
];
const TRANSFERS: readonly number[] = [TYPES.AXFR, TYPES.IXFR];
const ERRORS: readonly string[] = ["FORMERR", "NOTIMP", "REFUSED", "NOTAUTH", "NXDOMAIN"];

const HEADERS: readonly Difference[] = [
  {
    servers: ["bind", "nsd", "coredns"],
    aspects: ["flag cd"],
    name: "CD is copied",
    because: "only validating servers use it, so it may be cleared or copied (RFC 8906, 3.1.3)",
    when: (ours, theirs) => !ours.flags.cd && theirs.flags.cd,
  },
  {
    servers: ["nsd", "coredns"],
    aspects: ["flag ad", "flag ra", "flag z", "flag aa", "flag tc"],
    name: "flags of the query are copied to an error",
    because: "flags of a reply describe the server (RFC 1035, 4.1.1)",
    when: (_ours, theirs) => isError(theirs) || theirs.rcode === "BADVERS",
  },
  {
    servers: ["bind"],
    aspects: ["flag ad"],
    name: "AD is copied from the query",
    because: "the zone is not signed, so no data is authenticated (RFC 6840, 5.8)",
    when: (_ours, theirs, { packet }) => theirs.flags.ad && (packet[3]! & 0x20) !== 0,
  },
  {
    servers: ["bind", "nsd", "coredns"],
    aspects: ["flag rd"],
    name: "RD is cleared with an error",
    because: "RD is copied (RFC 1035, 4.1.1)",
    when: (ours, theirs) => isError(ours) && theirs.rcode !== "NOERROR",
  },
  {
    servers: ALL,
    aspects: ["question"],
    name: "an error has the question, or lacks it",
    because: "the question of a malformed or unsupported query is not copied (RFC 8906, 3.1.4)",
    when: (ours, theirs) => isError(ours) && isError(theirs),
  },
];

const EDNS: readonly Difference[] = [
  {
    servers: ["bind", "coredns"],
    aspects: ["opt options"],
    name: "no Extended DNS Error",
    because: "Not Authoritative explains the refusal (RFC 8914, 4.21)",
    when: (ours, theirs) =>
      isDeepStrictEqual(ours.opt?.options, ["15:0014"]) && theirs.opt?.options.length === 0,
  },
  {
    servers: ["nsd"],
    aspects: ["opt options"],
    name: "another class is Not Supported",
    because: "optional (RFC 8914, 4.22)",
    when: (ours, theirs) => ours.rcode === "REFUSED" && isDeepStrictEqual(theirs.opt?.options, ["15:0015"]),
  },
  {
    servers: ["bind", "knot"],
    aspects: ["opt options"],
    name: "options are answered that this server does not support",
    because:
      "NSID reveals the server (RFC 5001), EXPIRE is for secondaries (RFC 7314), COOKIE is optional (RFC 7873)",
    when: (_ours, theirs) => theirs.opt?.options.some((option) => /^(3|8|9|10|11):/.test(option)) === true,
  },
  {
    servers: ["bind", "coredns"],
    aspects: CONTENT,
    name: "a known option with invalid data is FORMERR",
    because: "unknown options are ignored, with any data (RFC 6891, 6.1.2)",
    when: (ours, theirs, { packet }) =>
      theirs.rcode === "FORMERR" && ours.rcode !== "FORMERR" && readShape(packet).hasOptions,
  },
  {
    servers: ["nsd"],
    aspects: CONTENT,
    name: "the EDNS version is checked before the record is complete",
    because: "an incomplete OPT record is FORMERR (RFC 6891, 6.1.1)",
    when: (ours, theirs) => ours.rcode === "FORMERR" && theirs.rcode === "BADVERS",
  },
  {
    servers: ["nsd"],
    aspects: ["opt flags"],
    name: "DO is cleared with BADVERS",
    because: "DO is copied (RFC 3225, 3)",
    when: (ours, theirs) => ours.rcode === "BADVERS" && theirs.rcode === "BADVERS",
  },
  {
    servers: ALL,
    aspects: ["opt"],
    name: "no OPT record with FORMERR or NOTIMP, although the query has a valid one",
    because: "each reply to a query with OPT has one, even an error (RFC 6891, 6.1.1)",
    when: (ours, theirs) => isError(ours) && ours.opt !== undefined && theirs.opt === undefined,
  },
];

const QUERIES: readonly Difference[] = [
  {
    servers: ALL,
    aspects: CONTENT,
    name: "a transfer is refused with another response code",
    because: "transfers are refused, because they reveal all names (RFC 5936, 2.2.1)",
    when: (ours, theirs) =>
      TRANSFERS.includes(typeOf(ours)) &&
      ours.rcode === "REFUSED" &&
      ERRORS.includes(theirs.rcode) &&
      theirs.answers.length === 0,
  },
  {
    servers: ALL,
    aspects: CONTENT,
    name: "another class has another response code",
    because: "this server has names in class IN only, and ANY is only for queries (RFC 1035, 3.2.5)",
    when: (ours) => classOf(ours) !== 1 && ours.rcode === "REFUSED",
  },
  {
    servers: ALL,
    aspects: CONTENT,
    name: "an unsupported opcode has another error, or an answer",
    because: "NOTIMP for each opcode but QUERY, before the rest is read (RFC 8906, 3.1.4)",
    when: (ours, theirs) => ours.rcode === "NOTIMP" && theirs.answers.length === 0,
  },
  {
    servers: ["nsd"],
    aspects: CONTENT,
    name: "an RCODE in a query is FORMERR",
    because: "it has no meaning in a query (RFC 1035, 4.1.1)",
    when: (_ours, theirs, { packet }) => theirs.rcode === "FORMERR" && (packet[3]! & 0x0f) !== 0,
  },
  {
    servers: ["bind", "knot"],
    aspects: CONTENT,
    name: "types that only queries can have are FORMERR or NOTIMP",
    because: "an unknown type has no records (RFC 3597, 3; RFC 8906, 3.1.2)",
    when: (ours, theirs) => isMetaType(typeOf(ours)) && isError(theirs),
  },
  {
    servers: ALL,
    aspects: ["answers", "authorities", "additionals", "flag tc"],
    name: "ANY is answered with another set",
    because: "any set is correct (RFC 8482, 4.1)",
    when: (ours, theirs) => typeOf(ours) === TYPES.ANY && theirs.rcode === ours.rcode,
  },
  {
    servers: ["bind", "coredns"],
    aspects: ["answers", "additionals"],
    name: "a truncated answer has other records of the set",
    because: "the order is random, so that clients without TCP use all endpoints (RFC 2181, 9)",
    when: (ours, theirs) => ours.flags.tc && theirs.flags.tc && ours.answers.length > 0,
  },
  {
    servers: ["knot", "nsd"],
    aspects: ["answers"],
    name: "a truncated answer has no records",
    because: "a server may keep a part of the set (RFC 2181, 9), which clients without TCP need",
    when: (ours, theirs) => ours.flags.tc && theirs.flags.tc && theirs.answers.length === 0,
  },
  {
    servers: ["bind"],
    aspects: ["answers", "additionals", "flag tc"],
    name: "fewer records fit if the question has upper-case letters",
    because: "names are case-insensitive, so owners can still be compressed (RFC 4343, 3)",
    when: (ours, theirs, { name }) => theirs.flags.tc && !ours.flags.tc && /[A-Z]/.test(name),
  },
  {
    servers: ["bind"],
    aspects: ["authorities"],
    name: "the SOA record in a denial of type SOA has TTL 0",
    because: "all denials have the same TTL (RFC 2308, 3)",
    when: (ours, theirs) =>
      typeOf(ours) === TYPES.SOA &&
      isDeepStrictEqual(ours.authorities.map(withoutTtl), theirs.authorities.map(withoutTtl)),
  },
  {
    servers: ["bind", "knot", "nsd"],
    aspects: ["additionals"],
    name: "addresses of only some SRV targets, or duplicates",
    because: "all or none, because clients would prefer targets with an address (RFC 2181, 5; RFC 2782)",
    when: (ours, theirs) => typeOf(ours) === TYPES.SRV && ours.answers.length === theirs.answers.length,
  },
  {
    servers: ["knot", "nsd"],
    aspects: ["authorities", "additionals"],
    name: "the zone's name servers are added if there is room",
    because: "optional, and a resolver that has queried this server knows its address (RFC 1034, 4.3.2)",
    when: (ours, theirs) => ours.authorities.length === 0 && theirs.authorities.length === 1,
  },
];

/** Malformed packets, for which both an answer and an error are acceptable. */
const BROKEN: readonly Difference[] = [
  {
    servers: ["knot", "coredns"],
    aspects: CONTENT,
    name: "an OPT record with another owner than the root is accepted",
    because: "its owner must be the root (RFC 6891, 6.1.2)",
    when: (ours, _theirs, { packet }) => ours.rcode === "FORMERR" && readShape(packet).hasOwnedOpt,
  },
  {
    servers: ["coredns"],
    aspects: CONTENT,
    name: "fewer records than the header counts are accepted",
    because: "a message that ends too early is FORMERR (RFC 1035, 4.1.1)",
    when: (ours, _theirs, { packet }) => ours.rcode === "FORMERR" && readShape(packet).hasMissingRecords,
  },
  {
    servers: ["bind"],
    aspects: CONTENT,
    name: "a question that points into the header is accepted",
    because: "no name precedes the question (RFC 1035, 4.1.4)",
    when: (ours, theirs, { packet }) =>
      ours.rcode === "FORMERR" && theirs.rcode === "REFUSED" && packet.includes(0xc0, 12),
  },
  {
    servers: ALL,
    aspects: CONTENT,
    name: "records that a query usually lacks are accepted or refused",
    because: "the same numbers of records are accepted as in miekg/dns (acceptfunc.go)",
    when: (_ours, _theirs, { kind, packet }) => kind === "broken" && readShape(packet).hasOddRecords,
  },
  {
    servers: ALL,
    aspects: CONTENT,
    name: "bytes after the last record are FORMERR, or are ignored",
    because: "they are ignored and not copied, as in BIND",
    when: (_ours, _theirs, { kind, packet }) => kind === "broken" && readShape(packet).hasTrailingBytes,
  },
];

/** All known differences. An unknown difference fails the run. */
export const DIFFERENCES: readonly Difference[] = [...HEADERS, ...EDNS, ...QUERIES, ...BROKEN, ...COREDNS];

/** Whether the type cannot occur in a zone. This applies to 128 to 255 (query types and meta types), OPT and 0. */
function isMetaType(type: number): boolean {
  return type === 0 || type === TYPES.OPT || (type >= 128 && type <= 255);
}

/** Removes the TTL from a record of the form `<owner> <ttl> <rest>`. */
function withoutTtl(record: string): string {
  return record.replace(/ \d+ /, " ");
}
