import assert from "node:assert/strict";
import type { ClientHttp2Session } from "node:http2";
import { describe, test } from "node:test";
import type { Worker } from "node:worker_threads";
import { buildStatus } from "../../src/http/status/status.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../src/resolve/report/explain/explain-text.ts";
import { Table } from "../../src/resolve/table/table.ts";
import { ADS_METHOD, TYPE_URLS } from "../../src/xds/messages.ts";
import { type XdsOptions, XdsServer } from "../../src/xds/server.ts";
import { facts } from "../http/facts.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, resolve, WEST } from "../resolve/builders.ts";
import { eventually } from "../support/eventually.ts";
import { silentLog } from "../support/silent-log.ts";
import { until } from "../support/until.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import { AdsClient } from "./ads-client.ts";
import { bootstrapFor, GrpcClient, NODE_CLIENT } from "./grpc-client.ts";

const TARGET = "cart.shop.svc.clusterset.local:80";
const STARTUP_MS = 30_000;

function cartAt(...addresses: readonly string[]): ImportedService {
  return resolve([
    makeState(
      EAST,
      {},
      addresses.map((address) => makeEndpoint(address)),
    ),
  ]);
}

async function startServer(cart: ImportedService | undefined, options: Partial<XdsOptions> = {}) {
  const resolver = { table: Table.empty.with(new Map([[CART, cart]])) };
  const clock = new VirtualClock();
  const parts = new AsyncDisposableStack();
  const server = await XdsServer.start({
    listen: { host: "127.0.0.1", port: 0 },
    allow: [],
    limits: { maxStreams: 100 },
    self: EAST,
    zones: ["clusterset.local"],
    resolver,
    clock,
    startupMs: STARTUP_MS,
    log: silentLog,
    ...options,
  });
  parts.use(server);
  return {
    server,
    clock,
    connect: (from?: string): AdsClient => parts.use(new AdsClient(server.address.port, from)),
    change(after: ImportedService | undefined): void {
      resolver.table = resolver.table.with(new Map([[CART, after]]));
      server.servicesChanged([CART]);
    },
    /** The problems of /status about xDS. */
    problems: (): readonly string[] =>
      buildStatus(facts({ xds: server.facts, nowMs: Date.now() }))
        .problems.filter(({ code }) => code.startsWith("Xds"))
        .map(({ code, object, message }) => `${code} ${object}: ${message}`),
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

function receives(client: AdsClient, addresses: string, target = TARGET): Promise<void> {
  return until(`${target} has "${addresses}"`, () => client.chosen.get(target)?.join(" ") === addresses);
}

async function endOf(client: AdsClient): Promise<string> {
  await until("the stream ends", () => client.end !== undefined);
  return client.end!;
}

describe("XdsServer", () => {
  test("sends each change, and no endpoints once a service is gone", async () => {
    await using xds = await startServer(cartAt("10.1.0.1"));
    const client = xds.connect().watch([TARGET]);
    await receives(client, "10.1.0.1");
    xds.change(cartAt("10.1.0.1", "10.1.0.2"));
    await receives(client, "10.1.0.1 10.1.0.2");
    xds.change(undefined);
    await receives(client, "");
    assert.ok(xds.server.isRequested(CART));
    xds.change(cartAt("10.1.0.3"));
    await receives(client, "10.1.0.3");
    client[Symbol.dispose]();
    await until("the target is forgotten", () => xds.server.facts.targets === 0);
  });

  test("keeps sending changes to the other targets of a service when a client leaves", async () => {
    await using xds = await startServer(cartAt("10.1.0.1"));
    const targets = [TARGET, "cart.shop:80", "Cart.Shop"];
    const clients = targets.map((target) => xds.connect().watch([target]));
    for (const [at, client] of clients.entries()) await receives(client, "10.1.0.1", targets[at]);
    for (const count of [2, 1]) {
      clients[count]![Symbol.dispose]();
      await until("its target is forgotten", () => xds.server.facts.targets === count);
      assert.ok(xds.server.isRequested(CART));
      xds.change(cartAt(`10.1.1.${count}`));
      await receives(clients[count - 1]!, `10.1.1.${count}`, targets[count - 1]);
    }
    clients[0]![Symbol.dispose]();
    await until("no client requests the service", () => !xds.server.isRequested(CART));
  });

  test("sends nothing for an unknown target at first, and later reports why it has no endpoints", async () => {
    await using xds = await startServer(cartAt("10.1.0.1"));
    const unknown = ["orders.shop.svc.clusterset.local:80", "cart.shop.svc.clusterset.local:81", "cart\n:80"];
    const client = xds.connect().watch([...unknown, TARGET]);
    await receives(client, "10.1.0.1");
    assert.deepEqual([...client.chosen.keys()], [TARGET]);
    assert.deepEqual(xds.problems(), []);
    await xds.clock.advance(STARTUP_MS);
    for (const target of unknown) await receives(client, "", target);
    assert.deepEqual(
      xds.problems().map((line) => line.replace("Calls of gRPC clients to this target fail: ", "")),
      [
        "XdsTargetUnknown xds:///orders.shop.svc.clusterset.local:80: no such service is imported",
        "XdsTargetUnknown xds:///cart.shop.svc.clusterset.local:81: the service has no TCP port 81",
        "XdsTargetUnknown xds:///cart?:80: a target has the form NAME.NAMESPACE.svc.clusterset.local:PORT",
      ],
    );
  });

  test("serves each spelling of a target that has one meaning", async () => {
    const ports = [HTTP, { name: "dns", protocol: "UDP", port: 53 } as const];
    const cart = resolve([makeState(EAST, { ports }, [makeEndpoint("10.1.0.1")])]);
    await using xds = await startServer(cart);
    const hosts = [
      "cart.shop",
      "cart.shop.svc",
      "cart.shop.svc.clusterset.local",
      "cart.shop.svc.clusterset.local.",
      "Cart.Shop",
    ];
    const targets = hosts
      .flatMap((host) => [host, `${host}:80`, `${host}:http`])
      .filter((each) => each !== TARGET);
    const client = xds.connect().watch(targets);
    for (const target of targets) await receives(client, "10.1.0.1", target);
    assert.deepEqual(
      xds.server.explain(cart).map(({ isRequested }) => isRequested),
      [true],
    );
  });

  test("serves the target port of a headless service, and no target with several meanings", async () => {
    const admin = { name: "admin", protocol: "TCP", port: 81 } as const;
    const pod = (address: string, httpPort: number, adminPort: number) =>
      makeEndpoint(address, {
        ports: [
          { ...HTTP, port: httpPort },
          { ...admin, port: adminPort },
        ],
      });
    const pods = [pod("10.1.0.1", 8080, 9090), pod("10.1.0.2", 9090, 9091)];
    const cartOf = (type: "Headless" | "ClusterSetIP") =>
      resolve([makeState(EAST, { type, ports: [HTTP, admin] }, pods)]);
    await using xds = await startServer(cartOf("Headless"));
    const unclear = [
      "cart.shop",
      "cart.shop:9090",
      "cart.shop:web",
      "cart.shop.svc.cluster.local:80",
      "cart:80",
    ];
    const client = xds.connect().watch(["cart.shop:8080", ...unclear]);
    await receives(client, "10.1.0.1 10.1.0.2", "cart.shop:8080");
    await xds.clock.advance(STARTUP_MS);
    for (const target of unclear) await receives(client, "", target);
    assert.match(
      xds.problems().join("\n"),
      /cart.shop: .* several such ports; end the target with :80 or :81/,
    );
    xds.change(cartOf("ClusterSetIP"));
    await receives(client, "", "cart.shop:8080");
  });

  test("limits the spellings with capital letters, and still serves the others", async () => {
    await using xds = await startServer(cartAt("10.1.0.1"));
    const spellings = Array.from({ length: 20 }, (_, number) =>
      "cart.shop".replace(/[a-z]/g, (letter, at: number) =>
        ((number + 1) >> (at > 4 ? at - 1 : at)) & 1 ? letter.toUpperCase() : letter,
      ),
    );
    const client = xds.connect().watch([...spellings, TARGET]);
    await receives(client, "10.1.0.1");
    await xds.clock.advance(STARTUP_MS);
    await until("each target has a response", () => client.chosen.size === 21);
    assert.equal(spellings.filter((each) => client.chosen.get(each)?.length === 1).length, 16);
    client.watch([TARGET]);
    await until("the spellings are forgotten", () => xds.server.facts.targets === 1);
    await receives(xds.connect().watch(["CART.SHOP"]), "10.1.0.1", "CART.SHOP");
  });

  test("explains what clients receive", async () => {
    await using xds = await startServer(undefined);
    const lineOf = (imported: ImportedService) =>
      /^gRPC.*/m.exec(explanationText(explain(imported, { xds: xds.server.explain(imported) })))?.[0];
    const west = makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")]);
    assert.equal(
      lineOf(resolve([makeState(EAST, {}, [makeEndpoint("10.1.0.1")]), west])),
      `gRPC calls to xds:///${TARGET} go to east 33.3 %, west 66.7 %`,
    );
    assert.match(
      lineOf({ ...cartAt("10.1.0.1"), internalTrafficPolicy: "Local" }) ?? "",
      /fail: the service has internalTrafficPolicy: Local/,
    );
  });

  test("reports the rejection of a real client", async () => {
    // No resolver returns this address. The client rejects it, and so has nothing to dial.
    const { clusters, ...cart } = cartAt("10.1.0.1");
    const endpoints = clusters[0]!.endpoints.map((each) => ({
      ...each,
      endpoint: makeEndpoint("10.1.0.256"),
    }));
    await using xds = await startServer({ ...cart, clusters: [{ ...clusters[0]!, endpoints }] });
    const bootstrap = bootstrapFor(xds.server.address.port, "checkout-0");
    await using _client = new GrpcClient(NODE_CLIENT, bootstrap, `xds:///${TARGET}`);
    await until("the rejection is reported", () => xds.server.facts.rejecting === 1);
    assert.match(
      xds.problems().join(),
      /^XdsUpdateRejected 127.0.0.1: The client "checkout-0" .*not a valid IPv4/,
    );
    assert.match(xds.server.facts.clients[0]!.userAgent, /Node.* \d+\.\d+/);
    xds.change(cartAt());
    await until("the rejection ends", () => xds.problems().length === 0);
  });

  test("closes the connection of a client that does not read", async () => {
    const many = Array.from({ length: 10_000 }, (_, at) => `10.1.${at >> 7}.${(at % 128) + 1}`);
    await using xds = await startServer(cartAt(...many), { limits: { maxStreams: 9, sendTimeoutMs: 1_000 } });
    xds.connect().watch([TARGET]).stream.pause();
    await until("its connection is closed", () => xds.server.facts.refused.notReading === 1);
    await until("its target is forgotten", () => xds.server.facts.targets === 0);
  });

  test("refuses addresses that are not allowed", async () => {
    await using xds = await startServer(cartAt("10.1.0.1"), { allow: ["127.0.1.0/24"] });
    assert.equal(await endOf(xds.connect().watch([TARGET])), "closed");
    await receives(xds.connect("127.0.1.1").watch([TARGET]), "10.1.0.1");
    await until("the refusal is reported", () => xds.problems().length > 0);
    assert.match(xds.problems().join(), /^XdsClientRefused 127.0.0.1: .*not in xds.allow/);
  });

  test("limits the connections of an address and of all, and frees them", async () => {
    await using xds = await startServer(cartAt("10.1.0.1"), {
      limits: { maxStreams: 2, maxStreamsPerSource: 1 },
    });
    const first = xds.connect().watch([TARGET]);
    await receives(first, "10.1.0.1");
    assert.equal(await endOf(xds.connect()), "closed");
    await receives(xds.connect("127.0.0.2").watch([TARGET]), "10.1.0.1");
    assert.equal(await endOf(xds.connect("127.0.0.3")), "closed");
    first[Symbol.dispose]();
    await eventually("the address may connect again", async () => {
      const next = xds.connect().watch([TARGET]);
      await until("it is served or refused", () => next.chosen.size > 0 || next.end !== undefined);
      return next.end === undefined;
    });
  });

  test("refuses a request that is too large, has too many names, or arrives in too many pieces", async () => {
    await using xds = await startServer(cartAt("10.1.0.1"), {
      limits: { maxStreams: 9, maxPiecesPerRequest: 20 },
    });
    const large = xds.connect();
    large.request({ typeUrl: TYPE_URLS.listener, resourceNames: ["x".repeat(70_000)] });
    assert.match(await endOf(large), /^8 .*larger than max/);
    large[Symbol.dispose]();
    const names = Array.from({ length: 501 }, (_, at) => String(at));
    assert.equal(await endOf(xds.connect().watch(names)), "14 A stream may request 500 names");
    const slow = xds.connect();
    slow.stream.write(Buffer.from([0, 0, 0, 0xff, 0]));
    for (let count = 0; count < 30 && slow.stream.writable; count += 1)
      await new Promise((resolve) => slow.stream.write("x", resolve));
    assert.equal(await endOf(slow), "closed");
    await until("all are counted", () => xds.server.facts.refused.invalidRequest === 2);
  });

  test("closes a connection that leaves many refused streams open", async () => {
    await using xds = await startServer(undefined, { limits: { maxStreams: 9, maxStreamsPerSource: 2 } });
    const clients = [xds.connect(), xds.connect()];
    for (const { stream } of [...clients, ...clients])
      (stream.session as ClientHttp2Session)
        .request({ ":method": "POST", ":path": ADS_METHOD, "content-type": "application/grpc" })
        .on("error", () => {});
    await until("a connection is closed", () => clients.some(({ stream }) => stream.destroyed));
  });

  test("replaces its thread, and reports the time without one", async () => {
    const threads: Worker[] = [];
    await using xds = await startServer(cartAt("10.1.0.1"), { onThread: (thread) => threads.push(thread) });
    await receives(xds.connect().watch([TARGET]), "10.1.0.1");
    await threads[0]!.terminate();
    assert.match(xds.problems().join(), /^XdsNotListening/);
    await xds.clock.advance(1_000);
    await until("it listens again", () => xds.problems().length === 0);
    await receives(xds.connect().watch([TARGET]), "10.1.0.1");
  });

  test("lets its thread end by itself while clients connect", async () => {
    const exitCodes: number[] = [];
    const onThread = (thread: Worker) => thread.once("exit", (code) => exitCodes.push(code));
    await using xds = await startServer(cartAt("10.1.0.1"), { onThread });
    const clients = Array.from({ length: 50 }, () => xds.connect().watch([TARGET]));
    await receives(clients[0]!, "10.1.0.1");
    await xds.server[Symbol.asyncDispose]();
    assert.deepEqual(exitCodes, [0]);
  });

  test("names the setting if its port is taken", async () => {
    await using xds = await startServer(undefined);
    await assert.rejects(startServer(undefined, { listen: xds.server.address }), {
      code: "PORT_TAKEN",
      message: /xds\.listen/,
    });
  });
});
