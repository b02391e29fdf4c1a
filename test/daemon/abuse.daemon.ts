import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { create, toBinary as toProtobuf } from "@bufbuild/protobuf";
import { credentialFiles } from "../../src/demo/credentials.ts";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { parseClusterId, parseServiceName, type ServiceName } from "../../src/model/names.ts";
import type { Endpoint, ServiceExportState } from "../../src/model/record.ts";
import { toBinary } from "../../src/wire/binary.ts";
import { NO_WANT, type SignedHead, type WireRecord } from "../../src/wire/frames.ts";
import { Protocol, ServicePayloadSchema, ServiceType } from "../../src/wire/gen/gossip_pb.js";
import { memberKey, serviceKey } from "../../src/wire/keys.ts";
import { encodeMember } from "../../src/wire/member-record.ts";
import { makeEndpoint, makeRecord } from "../resolve/builders.ts";
import { eventually } from "../support/eventually.ts";
import { MaliciousPeer, type MaliciousSession } from "../support/malicious-peer.ts";
import { type DemoClusters, dig, openDemoClusters, patchMember, status, verdictOf } from "./demo-clusters.ts";
import { IMPORTS, identity, MEMBERS, SLICES } from "./kinds.ts";

const WEST = parseClusterId("west");
const NORTH = parseClusterId("north");
const CART = "cart.shop.svc.clusterset.local";
/** Reasons that are reported only while they apply. */
const LASTING: ReadonlySet<string> = new Set([
  "AddressNotGranted",
  "NamespaceNotGranted",
  "OverQuota",
  "RecordInvalid",
  "TooManyServices",
]);
const MAX_GROWTH_BYTES = 64 * 1024 * 1024;

/**
 * A compromised member has a valid certificate and sends invalid data. East must refuse and count the data, report it in the
 * ClusterSetMember, and change nothing else.
 */
describe("a compromised member", () => {
  const parts = new AsyncDisposableStack();
  let clusters: DemoClusters;
  let east: RunningCluster;
  let west: RunningCluster;
  let liar: MaliciousPeer;
  let session: MaliciousSession;
  let unharmed: string;
  let residentBytes: number;
  /** Reasons of refusals and the conditions that report them. */
  const expected = new Map<string, string>();

  before(async () => {
    clusters = parts.use(await openDemoClusters());
    [east, west] = [clusters.of("east"), clusters.of("west")];
    const north = clusters.of("north");
    await eventually("north is known, with its epoch", () =>
      [east, west].every((cluster) => memberOf(cluster)?.status?.head?.epoch !== undefined),
    );
    await eventually("cart is imported", async () => (await dig(west, CART)).startsWith("10."));
    await untilNorthIsEstablished(north);
    north.daemon.kill("SIGKILL");
    const files = credentialFiles(`${clusters.folder}/north`);
    liar = parts.use(
      await MaliciousPeer.create({
        cluster: NORTH,
        trustDomain: "causeway.dev",
        clusterset: "demo",
        certificateFile: files.certificate,
        keyFile: files.key,
        caFile: files.ca,
      }),
    );
    liar.log.instanceUid = memberOf(east)?.status?.instanceUid ?? "";
    liar.log.epoch = BigInt(memberOf(east)?.status?.head?.epoch ?? 0) + 1n;
    session = await liar.connect(`127.0.0.1:${east.ports.gossip}`);
    await eventually(
      "north is connected again",
      async () => (await verdictOf(east, "north")) === "connected",
    );
    await eventually(
      "east and west need no relay",
      async () =>
        (await verdictOf(east, "west")) === "connected" && (await verdictOf(west, "east")) === "connected",
    );
    await eventually("the ServiceImports of cart are written", () =>
      [east, west].every(
        ({ api }) =>
          api.storage.get(IMPORTS, { namespace: "shop", name: "cart" })?.status?.clusters?.length === 2,
      ),
    );
    unharmed = await everythingElse();
    residentBytes = await residentBytesOf(east);
  });
  after(() => parts.disposeAsync());

  /**
   * A cluster detects a false date only after it has seen a current state of the log. A state that was relayed while the
   * clusterset formed does not count, so north changes its log once both others are connected to it.
   */
  async function untilNorthIsEstablished(north: RunningCluster): Promise<void> {
    for (const cluster of [east, west])
      await eventually("north is connected", async () => (await verdictOf(cluster, "north")) === "connected");
    for (const drain of [{ reason: "test" }, null]) {
      north.api.storage.patch(MEMBERS, { name: "north" }, { spec: { drain } });
      for (const cluster of [east, west])
        await eventually("north's change has arrived", async () => {
          const peer = (await status(cluster)).peers.find((each) => each.cluster === "north");
          return Boolean(peer?.restriction) === (drain !== null);
        });
    }
  }
  function memberOf({ api }: RunningCluster) {
    return api.storage.get(MEMBERS, { name: "north" });
  }
  /** Returns the state that must not change: names, imports and states of the other clusters. */
  async function everythingElse(): Promise<string> {
    const seen = [east, west].map(async (cluster) => [
      await dig(cluster, CART),
      await verdictOf(cluster, cluster === east ? "west" : "east"),
      ...cluster.api.storage
        .list(IMPORTS)
        .filter(({ metadata }) => !/^(evil|many-\d)$/.test(metadata.name ?? ""))
        .map(({ metadata, spec }) => `${identity(metadata)} ${JSON.stringify(spec)}`),
    ]);
    return JSON.stringify(await Promise.all(seen));
  }
  async function residentBytesOf({ ports }: RunningCluster): Promise<number> {
    const text = await (await fetch(`http://127.0.0.1:${ports.http}/metrics`)).text();
    return Number(/^process_resident_memory_bytes (\S+)$/m.exec(text)?.[1]);
  }
  async function countOf(reason: string): Promise<number> {
    const peer = (await status(east)).peers.find(({ cluster }) => cluster === "north");
    return peer?.refused[reason] ?? 0;
  }
  /** Waits until the data is refused and counted, and checks that nothing else changed. */
  async function refused(reason: string, aspect: string, act: () => unknown): Promise<void> {
    const countBefore = await countOf(reason);
    await act();
    await eventually(`${reason} is counted`, async () => (await countOf(reason)) > countBefore);
    if (!LASTING.has(reason)) expected.set(reason, aspect);
    else
      await eventually(`${reason} is reported`, async () =>
        (await status(east)).problems.some(({ code, object }) => code === reason && object === "north"),
      );
    assert.equal(await everythingElse(), unharmed);
    assert.ok((await residentBytesOf(east)) - residentBytes < MAX_GROWTH_BYTES);
  }
  /** Whether a condition of north's ClusterSetMember reports the reason. */
  function isTold(reason: string, aspect: string): boolean {
    const condition = memberOf(east)?.status?.conditions?.find(({ type }) => type === aspect);
    return condition?.status === "False" && condition.reason?.split(",").includes(reason) === true;
  }
  /** Publishes records in a valid log. */
  function claim(service: string, endpoints: readonly Endpoint[]): void {
    const record = makeRecord({ service: parseServiceName(service) });
    const state: ServiceExportState = { cluster: NORTH, record, endpoints };
    liar.log.store.publish(state);
    session.send(liar.log.flush().snapshot());
  }
  /** Publishes a log that contains only these records. */
  function own(...records: readonly WireRecord[]): void {
    session.send(liar.log.raw(records));
  }

  test("cannot export into kube-system", async () => {
    await refused("NamespaceNotGranted", "Granted", () =>
      claim("kube-system/dns", [makeEndpoint("10.30.0.1")]),
    );
    assert.equal(east.api.storage.get(IMPORTS, { namespace: "kube-system", name: "dns" }), undefined);
    assert.equal(await dig(east, "dns.kube-system.svc.clusterset.local"), "rcode 3");
  });

  test("can export into a namespace that this cluster does not have, which creates nothing", async () => {
    claim("nowhere/evil", [makeEndpoint("10.30.0.1")]);
    await eventually("the change is reported", async () =>
      (await status(east)).problems.some(
        ({ code, object }) => code === "NamespaceMissing" && object === "nowhere/evil",
      ),
    );
    assert.equal(await everythingElse(), unharmed);
    assert.equal(await dig(east, "evil.nowhere.svc.clusterset.local"), "rcode 3");
  });

  test("cannot direct traffic to addresses of this cluster or to special addresses", async () => {
    const clusterIp = await dig(east, CART);
    const bad = ["0.0.0.0", "127.0.0.1", "169.254.169.254", "224.0.0.1", "255.255.255.255", clusterIp];
    const badIpv6 = ["::1", "::ffff:7f00:1", "fe80::1", "ff02::1"];
    const endpoints = ["10.30.0.9", ...bad, ...badIpv6].map((address) => makeEndpoint(address));
    await refused("AddressNotGranted", "Granted", () => claim("shop/evil", endpoints));
    await eventually("the valid part is imported", () => {
      const labelSelector = "multicluster.kubernetes.io/service-name=evil";
      const slices = east.api.storage.list(SLICES, { namespace: "shop", labelSelector });
      const addresses = slices.flatMap(({ endpoints: each }) =>
        (each ?? []).flatMap(({ addresses: all }) => all),
      );
      return addresses.join() === "10.30.0.9";
    });
  });

  const names = ["a.b", "x".repeat(64), "Cart", "..", "a\0b", "__proto__", ""];
  const payload = (number: number) =>
    toBinary(
      toProtobuf(
        ServicePayloadSchema,
        create(ServicePayloadSchema, {
          type: ServiceType.CLUSTER_SET_IP,
          exportedAtMs: 1n,
          ports: [{ name: "http", protocol: Protocol.TCP, port: number }],
        }),
      ),
    );
  const invalid: readonly { readonly what: string; readonly records: readonly WireRecord[] }[] = [
    {
      what: "invalid names",
      records: names.map((name) => ({
        key: serviceKey(`shop/${name}` as ServiceName),
        payload: payload(80),
      })),
    },
    ...[0, 70_000].map((port) => ({
      what: `port ${port}`,
      records: [{ key: serviceKey(parseServiceName("shop/cart")), payload: payload(port) }],
    })),
    {
      what: "the member record of another cluster",
      records: [
        {
          key: memberKey(WEST),
          payload: toBinary(
            encodeMember({
              cluster: WEST,
              instanceUid: "evil",
              addresses: ["127.0.0.1:1"],
              region: "",
              zone: "",
              network: "",
              state: "left",
              drainSeconds: 0,
              softwareVersion: "",
            }),
          ),
        },
      ],
    },
  ];
  for (const { what, records } of invalid) {
    test(`is refused with ${what}`, async () => {
      const reason = what.includes("another cluster") ? "WrongCluster" : "RecordInvalid";
      await refused(reason, reason === "WrongCluster" ? "Trusted" : "Understood", () => own(...records));
    });
  }

  test("cannot win conflicts with backdated exports", async () => {
    const specs = () =>
      JSON.stringify(
        [east, west].map(({ api }) => api.storage.get(IMPORTS, { namespace: "shop", name: "cart" })?.spec),
      );
    const before = specs();
    for (const exportedAtMs of [0, Date.UTC(2020, 0), Date.UTC(2100, 0)]) {
      const record = makeRecord({
        service: parseServiceName("shop/cart"),
        exportedAtMs,
        type: "Headless",
        sessionAffinity: "ClientIP",
        ipFamilies: ["IPv6"],
      });
      liar.log.store.publish({ cluster: NORTH, record, endpoints: [] });
      session.send(liar.log.flush().snapshot());
      await eventually("the conflict is reported", async () =>
        (await status(east)).problems.some(
          ({ code, object }) => code.includes("TypeConflict") && object === "shop/cart",
        ),
      );
      assert.equal(specs(), before);
      liar.log.store.retract(parseServiceName("shop/cart"));
      session.send(liar.log.flush().snapshot());
      await eventually("the problem is no longer reported", async () =>
        (await status(east)).problems.every(({ object }) => object !== "shop/cart"),
      );
    }
  });

  test("cannot exceed the limit of endpoints", async () => {
    const endpoints = Array.from({ length: 12_000 }, (_, at) => makeEndpoint(`10.30.${at >> 8}.${at & 255}`));
    await refused("OverQuota", "WithinLimits", () => claim("shop/evil", endpoints));
  });

  test("cannot use up the ClusterIPs of this cluster", async () => {
    const grant = (maxServices: number) => patchMember(east, "north", { grants: { maxServices } });
    const many = Array.from({ length: 9 }, (_, at) => `shop/many-${at}`);
    const importedCount = () =>
      east.api.storage
        .list(IMPORTS, { namespace: "shop" })
        .filter(({ metadata }) => metadata.name?.startsWith("many-")).length;
    await grant(5); // The limit includes shop/evil, so 4 of the 9 services fit.
    await refused("TooManyServices", "WithinLimits", () => {
      for (const service of many) claim(service, []);
    });
    await eventually("some are imported", () => importedCount() === 4);
    await eventually("the rest is reported", () => isTold("TooManyServices", "WithinLimits"));
    await grant(50);
    await eventually("all are imported", () => importedCount() === many.length);
    await eventually("nothing is reported any more", () => !isTold("TooManyServices", "WithinLimits"));
    for (const service of many) liar.log.store.retract(parseServiceName(service));
    session.send(liar.log.flush().snapshot());
    await eventually("the imports are gone", () => importedCount() === 0);
  });

  test("cannot publish two heads with the same number", async () => {
    await refused("Equivocation", "Trusted", () => {
      const other = liar.log.head(liar.log.tree, {
        root: liar.log.head(liar.log.tree).head.leafSha256,
      }).signed;
      session.send({ kind: "heads", heads: [other] });
    });
  });

  test("cannot delete records of other clusters by sending their latest head without records", async () => {
    const log = { origin: WEST, scope: "" };
    session.send({ ...NO_WANT, heads: [log] });
    let head: SignedHead | undefined;
    await eventually("the session receives west's head", () => {
      head = session.received.flatMap((frame) => (frame.kind === "heads" ? frame.heads : []))[0];
      return head !== undefined;
    });
    const version = (await status(east)).peers.find(({ cluster }) => cluster === "west")?.head;
    const to = { epoch: BigInt(version?.epoch ?? 0), seq: BigInt(version?.seq ?? 0) };
    const delta = liar.log.snapshot({ log, to, records: [], ...(head && { head }) });
    session.send(delta, { ...delta, to: { ...to, seq: to.seq + 1n } });
    assert.equal(await everythingElse(), unharmed);
  });

  test("is refused as a duplicate cluster id when its instance uid changes", async () => {
    await refused("DuplicateClusterId", "Trusted", async () => {
      const doubled = await liar.connect(`127.0.0.1:${east.ports.gossip}`, { instanceUid: "another" });
      await doubled.ending;
    });
  });

  test("is banned after three forged heads", async () => {
    await refused("ShutOut", "Trusted", async () => {
      for (let at = 0; at < 3; at += 1) {
        const { head, signature } = liar.log.signed();
        session.send({
          kind: "heads",
          heads: [{ head, signature: signature.map((byte) => byte ^ (at + 1)) }],
        });
      }
      await session.ending;
    });
    assert.equal(await countOf("BadSignature"), 3);
    await assert.rejects(liar.connect(`127.0.0.1:${east.ports.gossip}`));
  });

  test("has all refusals in its ClusterSetMember", async () => {
    assert.ok(expected.size >= 4);
    for (const [reason, aspect] of expected)
      await eventually(`${reason} is reported in ${aspect}`, () => isTold(reason, aspect));
  });

  test("is removed without side effects when it is revoked", async () => {
    await patchMember(east, "north", { revoked: true });
    await eventually("north is revoked", async () => (await verdictOf(east, "north")) === "revoked");
    await eventually(
      "what it exported is gone",
      () => east.api.storage.get(IMPORTS, { namespace: "shop", name: "evil" }) === undefined,
    );
    assert.equal(await everythingElse(), unharmed);
  });
});
