import { isIP } from "node:net";
import { parseHostPort } from "../model/network/host-port.ts";
import {
  integer,
  isDialAddress,
  list,
  listenAddresses,
  oneOf,
  ranges,
  reverseRanges,
  zones,
} from "./setting-types.ts";

export const DNS_SETTINGS = {
  listen: listenAddresses({
    help: "Addresses on which DNS queries are answered, over UDP and TCP.",
    fallback: [{ host: "", port: 1053 }],
  }),
  zones: zones({
    help: "DNS zones for which this server is authoritative.",
    fallback: ["clusterset.local"],
  }),
  reverseRanges: reverseRanges({
    help: "Pod ranges whose reverse names the cluster's DNS forwards to the daemon. `causeway install` and `causeway check --fix dns` set this up.",
  }),
  ttlSeconds: integer({ help: "TTL of DNS answers.", unit: "s", min: 0, max: 3_600, fallback: 5 }),
  negativeTtlSeconds: integer({
    help: "TTL of answers that a name does not exist; at most dns.ttlSeconds. With a value above 0, CoreDNS before 1.14.4 can answer that an existing service does not exist while no daemon responds.",
    unit: "s",
    min: 0,
    max: 3_600,
    fallback: 0,
  }),
  backend: oneOf({
    help: "How UDP packets are received and sent. dgram: by Node.js sockets. ffi: many packets in one system call, which needs 64-bit Linux and Node.js 26. auto: ffi if its self-test passes.",
    values: ["auto", "dgram", "ffi"],
    fallback: "auto",
  }),
  workers: integer({
    help: "Number of threads that answer DNS queries. One is enough for most clusters.",
    unit: "",
    min: 1,
    max: 63,
    fallback: 1,
  }),
  allow: ranges({
    help: "Clients whose DNS queries are answered. Packets from other addresses are dropped, except from this host. If unset, all clients.",
  }),
  maxUdpAnswerBytes: integer({
    help: "Maximum size of a UDP answer to a client with EDNS. A smaller size limits the use of this server for amplification attacks.",
    unit: "bytes",
    min: 512,
    max: 1_232,
    fallback: 1_232,
  }),
  forwardingCheck: {
    mode: oneOf({
      help: "Whether the daemon checks that the cluster's DNS forwards its zones. Turn it off if no pod uses these names.",
      values: ["on", "off"],
      fallback: "on",
    }),
    servers: list({
      help: "DNS servers that the pods of this cluster query. If unset, those of the daemon's own pod; outside a pod, nothing is checked.",
      form: "IP address:port with a port from 1 to 65535; several with commas",
      isValid: (address) => isDialAddress(address) && isIP(parseHostPort(address)?.host ?? "") > 0,
      fallback: [],
    }),
  },
  rateLimit: {
    repliesPerSecond: integer({
      help: "Maximum number of equal UDP answers per second to one client network; 0 means no limit. Exempt the resolvers that send the queries of a whole cluster.",
      unit: "",
      min: 0,
      max: 1_000_000,
      fallback: 0,
    }),
    slip: integer({
      help: "Above the rate limit, every n-th answer is sent truncated, so that real clients retry over TCP; 0 means none.",
      unit: "",
      min: 0,
      max: 10,
      fallback: 2,
    }),
    exempt: ranges({ help: "Clients without a rate limit, such as the resolvers of a cluster." }),
  },
  queryLog: {
    every: integer({
      help: "Logs one of this many DNS queries; 0 means none.",
      unit: "",
      min: 0,
      max: 1_000_000_000,
      fallback: 0,
    }),
    maxPerSecond: integer({
      help: "Maximum number of DNS queries that each thread logs per second.",
      unit: "1/s",
      min: 1,
      max: 1_000,
      fallback: 10,
    }),
  },
} as const;
