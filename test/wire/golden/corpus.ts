import { parseClusterId, parseServiceName } from "../../../src/model/names.ts";
import type { Endpoint, ServiceRecord } from "../../../src/model/record.ts";
import { signHead, signLoss } from "../../../src/trust/signatures.ts";
import { type BinaryText, sha256 } from "../../../src/wire/binary.ts";
import type { Delta, Frame } from "../../../src/wire/frames.ts";
import { serviceKey } from "../../../src/wire/keys.ts";
import { encodeMember } from "../../../src/wire/member-record.ts";
import { encodeEndpoints } from "../../../src/wire/services/endpoints-record.ts";
import { encodeService } from "../../../src/wire/services/service-record.ts";
import { testIdentity } from "../../support/test-identities.ts";

const EAST = parseClusterId("east");
const WEST = parseClusterId("west.eu");
const CART = parseServiceName("shop/cart");
const NONCE = "000102030405060708090a0b0c0d0e0f";
const LOG = { origin: EAST, scope: "" };
const VERSION = { epoch: 7n, seq: 42n };
const MARK = { ...VERSION, nonce: NONCE, beacon: 9n };
const DIGEST = sha256(Buffer.from("digest"));
const PREFIX = DIGEST.slice(0, 8) as BinaryText;
const HELD = { log: LOG, mark: MARK, rootPrefix: PREFIX };

const MEMBER = {
  cluster: EAST,
  instanceUid: "5d1f1a5e-0000-4000-8000-000000000000",
  addresses: ["east.example:7300", "[fd00::1]:7300"],
  region: "eu",
  zone: "eu-a",
  network: "net-1",
  state: "alive" as const,
  drainSeconds: 0,
  softwareVersion: "0.1.0",
};

const SERVICE: ServiceRecord = {
  service: CART,
  type: "ClusterSetIP",
  exportedAtMs: 1_700_000_000_000,
  ports: [
    { name: "http", protocol: "TCP", port: 80, appProtocol: "kubernetes.io/h2c" },
    { name: "dns", protocol: "UDP", port: 53 },
  ],
  sessionAffinity: "ClientIP",
  sessionAffinityTimeoutSeconds: 10,
  internalTrafficPolicy: "Local",
  trafficDistribution: "PreferClose",
  ipFamilies: ["IPv4", "IPv6"],
  labels: [["app", "cart"]],
  annotations: [["note", "any text, ü"]],
};

const PORTS = [{ name: "http", protocol: "TCP" as const, port: 8080 }];
const ENDPOINTS: readonly Endpoint[] = [
  {
    family: "IPv4",
    address: "10.0.0.1",
    zone: "eu-a",
    node: "n1",
    ready: true,
    serving: true,
    terminating: false,
    ports: PORTS,
  },
  {
    family: "IPv4",
    address: "10.0.0.2",
    hostname: "db-0",
    ready: false,
    serving: true,
    terminating: true,
    ports: PORTS,
  },
  {
    family: "IPv6",
    address: "fd00::1",
    zone: "eu-b",
    ready: true,
    serving: true,
    terminating: false,
    ports: [],
  },
];

const HEAD = signHead(testIdentity(EAST), {
  clusterset: "prod",
  cluster: EAST,
  instanceUid: MEMBER.instanceUid,
  scope: "",
  mark: MARK,
  continues: { epoch: 6n, seq: 41n, nonce: NONCE },
  gcFloor: { epoch: 7n, seq: 12n },
  count: 3,
  root: DIGEST,
  phase: "complete",
  drainSeconds: 0,
});
const CERTIFICATE = { leaf: Buffer.from("leaf"), intermediates: [Buffer.from("issuer")] };

/** This delta is too small for compression. Compressed bytes would depend on the version of zlib. */
export const DELTA: Delta = {
  kind: "delta",
  log: LOG,
  from: { epoch: 7n, seq: 41n, nonce: NONCE },
  to: VERSION,
  chunk: 0,
  records: [
    { key: serviceKey(CART), payload: "payload" as BinaryText },
    { key: serviceKey(parseServiceName("shop/old")) },
  ],
  dropped: [],
  repair: false,
  completedBuckets: [],
  head: HEAD.signed,
};

/** Frames as this version encodes them, at least one of each kind. */
const LOSS = { cluster: WEST, epoch: 7n, beacon: 9n, reporter: EAST };

export const FRAMES: Readonly<Record<string, Exclude<Frame, { kind: "unknown" }>>> = {
  hello: {
    kind: "hello",
    protocolMin: 1,
    protocolMax: 1,
    features: ["bulk"],
    clusterset: "prod",
    cluster: EAST,
    instanceUid: MEMBER.instanceUid,
    replica: "r1",
    limits: { frameBytes: 1_048_576, stagingBytes: 8_388_608, creditBytes: 262_144 },
    certificate: CERTIFICATE,
    member: MEMBER,
    held: [HELD],
    yourHead: HEAD.signed,
    yourCertificate: CERTIFICATE,
  },
  bulkHello: { kind: "bulkHello", cluster: EAST, replica: "r1" },
  helloAck: { kind: "helloAck", protocol: 1, features: [] },
  heads: { kind: "heads", heads: [HEAD.signed], forwardTo: [WEST] },
  beacons: {
    kind: "beacons",
    beacons: [
      {
        log: LOG,
        version: VERSION,
        beacon: 10n,
        signature: HEAD.signed.signature,
        base: PREFIX.slice(0, 4) as BinaryText,
      },
    ],
  },
  delta: DELTA,
  repair: {
    kind: "delta",
    log: LOG,
    to: VERSION,
    chunk: 3,
    records: [],
    dropped: [PREFIX],
    repair: true,
    completedBuckets: [0, 255],
  },
  ack: { kind: "ack", held: [HELD], digest: Buffer.from(NONCE, "hex") },
  nack: { kind: "nack", log: LOG, to: VERSION, reason: "rootMismatch", message: "why", held: HELD },
  credit: { kind: "credit", bytes: 65_536 },
  want: {
    kind: "want",
    log: LOG,
    held: HELD,
    version: VERSION,
    inner: [0, 15],
    buckets: [{ bucket: 1 }, { bucket: 2, held: (PREFIX + PREFIX) as BinaryText }],
    bulk: true,
    follow: true,
    stop: true,
    heads: [LOG],
  },
  bucketHashes: {
    kind: "bucketHashes",
    log: LOG,
    version: VERSION,
    head: HEAD.signed,
    nodes: [{ index: 16, children: Array.from({ length: 16 }, () => DIGEST) }],
  },
  heartbeat: { kind: "heartbeat", number: 3n, echo: 2n, received: 2n, echoAgeUs: 1_500, intervalMs: 1_000 },
  probeRequest: {
    kind: "probeRequest",
    nonce: Buffer.from(NONCE, "hex"),
    target: WEST,
    asker: EAST,
    hops: 0,
  },
  probeReply: {
    kind: "probeReply",
    nonce: Buffer.from(NONCE, "hex"),
    target: WEST,
    heardMsAgo: 250,
    signature: HEAD.signed.signature,
    leafSha256: Buffer.from(DIGEST, "latin1"),
  },
  losses: {
    kind: "losses",
    losses: [
      {
        ...LOSS,
        signature: HEAD.signed.signature,
        leafSha256: Buffer.from(DIGEST, "latin1"),
      },
    ],
  },
  failedHosts: {
    kind: "failedHosts",
    losses: [{ ...LOSS, ...signLoss(testIdentity(EAST), LOSS, "failedHosts") }],
  },
  trust: { kind: "trust", certificates: [CERTIFICATE] },
  heard: { kind: "heard", clusters: [WEST] },
  goAway: { kind: "goAway", reason: "restarting", message: "bye", withinMs: 30_000, retryAfterMs: 0 },
};

/** Signed bytes and payloads. Their encoding must not change, because other clusters store hashes of them. */
export const SIGNED: Readonly<Record<string, Uint8Array>> = {
  head: HEAD.signed.head,
  signature: HEAD.signed.signature,
  serviceKey: Buffer.from(serviceKey(CART), "latin1"),
  service: encodeService(SERVICE),
  serviceWithEntrances: encodeService({
    ...SERVICE,
    externalAddresses: {
      kind: "NodePort",
      addresses: [
        { family: "IPv4", address: "192.0.2.1" },
        { family: "IPv6", address: "2001:db8::1" },
      ],
      ports: [{ name: "http", protocol: "TCP", port: 30_080 }],
    },
  }),
  member: encodeMember(MEMBER),
  memberOnDuty: encodeMember({
    ...MEMBER,
    weight: 50,
    duty: { kind: "draining", endsAtMs: 1_700_000_000_000, reason: "new racks, ü" },
  }),
  endpoints: encodeEndpoints(CART, ENDPOINTS).get("")!,
};
