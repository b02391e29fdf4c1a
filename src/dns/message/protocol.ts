/** Protocol numbers (IANA, "Domain Name System Parameters"). */
export const TYPE_A = 1;
export const TYPE_NS = 2;
const TYPE_CNAME = 5;
export const TYPE_SOA = 6;
export const TYPE_PTR = 12;
const TYPE_MX = 15;
export const TYPE_TXT = 16;
export const TYPE_AAAA = 28;
export const TYPE_SRV = 33;
export const TYPE_OPT = 41;
const TYPE_HTTPS = 65;
export const TYPE_TSIG = 250;
export const TYPE_IXFR = 251;
export const TYPE_AXFR = 252;
export const TYPE_ANY = 255;

export const CLASS_IN = 1;
export const CLASS_ANY = 255;

export const RCODE_NOERROR = 0;
export const RCODE_FORMERR = 1;
export const RCODE_SERVFAIL = 2;
export const RCODE_NXDOMAIN = 3;
export const RCODE_NOTIMP = 4;
export const RCODE_REFUSED = 5;
export const RCODE_NOTAUTH = 9;
export const RCODE_BADVERS = 16;
/** Error code in a TSIG record (RFC 8945, section 3). */
export const TSIG_BADKEY = 17;

/** Extended DNS Errors (RFC 8914, 5.2). */
export const EDE_STALE_ANSWER = 3;
export const EDE_NOT_READY = 14;
export const EDE_NOT_AUTHORITATIVE = 20;

export const HEADER_BYTES = 12;
/** Compression pointer to the question's name, the owner of every answer record (RFC 1035, section 4.1.4). */
export const POINTER_TO_QUESTION = 0xc000 | HEADER_BYTES;
/** Size of an OPT record without options: root name, type, class, TTL and RDLENGTH (RFC 6891, 6.1.2). */
export const OPT_BYTES = 11;
/** Size of an Extended DNS Error without text: option code, option length and INFO-CODE (RFC 8914, 2). */
export const EDE_BYTES = 6;
/** Maximum size of a message over UDP without EDNS (RFC 1035, section 4.2.1). */
export const PLAIN_UDP_BYTES = 512;
/** Maximum size of a message over UDP with EDNS: avoids fragmentation on every path (dnsflagday.net/2020). */
export const EDNS_UDP_BYTES = 1232;
/** Maximum size of a message over TCP: its length has 16 bits (RFC 1035, section 4.2.2). */
export const TCP_BYTES = 65_535;

/** Types with their own label in metrics. All other types share one label, so that clients cannot create more labels. */
export const TYPE_NAMES: ReadonlyMap<number, string> = new Map([
  [TYPE_A, "A"],
  [TYPE_AAAA, "AAAA"],
  [TYPE_SRV, "SRV"],
  [TYPE_TXT, "TXT"],
  [TYPE_SOA, "SOA"],
  [TYPE_NS, "NS"],
  [TYPE_PTR, "PTR"],
  [TYPE_CNAME, "CNAME"],
  [TYPE_MX, "MX"],
  [TYPE_HTTPS, "HTTPS"],
  [TYPE_ANY, "ANY"],
  [TYPE_AXFR, "AXFR"],
  [TYPE_IXFR, "IXFR"],
]);

/** Response codes that this server sends. */
export const RCODE_NAMES: ReadonlyMap<number, string> = new Map([
  [RCODE_NOERROR, "NOERROR"],
  [RCODE_FORMERR, "FORMERR"],
  [RCODE_SERVFAIL, "SERVFAIL"],
  [RCODE_NXDOMAIN, "NXDOMAIN"],
  [RCODE_NOTIMP, "NOTIMP"],
  [RCODE_REFUSED, "REFUSED"],
  [RCODE_NOTAUTH, "NOTAUTH"],
  [RCODE_BADVERS, "BADVERS"],
]);
