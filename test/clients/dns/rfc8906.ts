import assert from "node:assert/strict";

/** A query that `dig` sends. */
export interface Case {
  readonly name: string;
  readonly options: string;
  /** Each must match the output of `dig`. */
  readonly expect: readonly RegExp[];
  readonly reject?: readonly RegExp[];
}

export const OK = /status: NOERROR/;
export const AA = /flags: qr aa;/;
export const OPT = /EDNS: version: 0/;
const BADVERS = [/status: BADVERS/, OPT];

/** The queries of RFC 8906, section 8, for the name of a zone whose TTL is 5 s. */
export function rfc8906Cases(zone: string): readonly Case[] {
  const soa = new RegExp(`^${RegExp.escape(zone)}\\.\\s+5\\s+IN\\s+SOA\\s`, "m");
  return [
    { name: "plain", options: "+noedns +noad soa", expect: [OK, AA, soa], reject: [OPT] },
    { name: "unknown type", options: "+noedns +noad type1000", expect: [OK, AA, /ANSWER: 0, AUTHORITY: 1/] },
    { name: "CD", options: "+noedns +noad +cd soa", expect: [OK, soa] },
    { name: "AD is cleared", options: "+noedns +ad soa", expect: [OK, AA, soa] },
    { name: "Z is cleared", options: "+noedns +noad +zflag soa", expect: [OK, AA, soa], reject: [/MBZ/] },
    {
      name: "RD is copied, RA clear",
      options: "+noedns +noad +rec soa",
      expect: [OK, /flags: qr aa rd;/, soa],
    },
    {
      name: "unknown opcode",
      options: "+noedns +noad +opcode=15 +header-only",
      expect: [/status: NOTIMP/, /opcode: RESERVED15/, /QUERY: 0, ANSWER: 0, AUTHORITY: 0, ADDITIONAL: 0/],
    },
    { name: "no question", options: "+noedns +noad +header-only", expect: [/status: FORMERR/] },
    { name: "TCP", options: "+noedns +noad +tcp soa", expect: [OK, AA, soa] },
    { name: "EDNS", options: "+edns=0 +nocookie +noad soa", expect: [OK, soa, OPT] },
    { name: "EDNS 1", options: "+edns=1 +noednsneg +nocookie +noad soa", expect: BADVERS, reject: [soa] },
    {
      name: "unknown option",
      options: "+edns=0 +noad +ednsopt=100 soa",
      expect: [OK, soa, OPT],
      reject: [/OPT=100/],
    },
    {
      name: "EDNS 1 with an unknown option",
      options: "+edns=1 +noednsneg +noad +ednsopt=100 soa",
      expect: BADVERS,
      reject: [soa, /OPT=100/],
    },
    {
      name: "unknown flag",
      options: "+edns=0 +noad +ednsflags=0x0080 soa",
      expect: [OK, soa, OPT],
      reject: [/MBZ/],
    },
    {
      name: "EDNS 1 with an unknown flag",
      options: "+edns=1 +noednsneg +noad +ednsflags=0x0080 soa",
      expect: BADVERS,
      reject: [soa, /MBZ/],
    },
    {
      name: "DO is copied",
      options: "+edns=0 +noad +dnssec soa",
      expect: [OK, soa, /version: 0, flags: do;/],
    },
    { name: "DO and CD", options: "+edns=0 +noad +dnssec +cd soa", expect: [OK, soa, /flags: do;/] },
    {
      name: "EDNS 1 with DO",
      options: "+edns=1 +noednsneg +noad +dnssec soa",
      expect: [...BADVERS, /flags: do;/],
      reject: [soa],
    },
    {
      name: "many options",
      options: "+edns=0 +noad +nsid +subnet=0.0.0.0/0 +expire +cookie=0102030405060708 soa",
      expect: [OK, soa, OPT],
      reject: [/NSID/, /CLIENT-SUBNET/, /COOKIE/, /EXPIRE/],
    },
    {
      name: "DNSKEY in 512 bytes",
      options: "+edns=0 +noad +dnssec +bufsize=512 +ignore dnskey",
      expect: [OK, AA, OPT],
    },
  ];
}

export function assertPrinted({ name, expect, reject = [] }: Case, printed: string): void {
  for (const wanted of expect) assert.match(printed, wanted, `${name}: ${wanted} is missing in\n${printed}`);
  for (const unwanted of reject)
    assert.doesNotMatch(printed, unwanted, `${name}: ${unwanted} is in\n${printed}`);
}
