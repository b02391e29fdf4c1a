import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type ResourceType, TYPE_URLS } from "../../src/xds/messages.ts";
import { SEND_INTERVAL_MS, Streams } from "../../src/xds/streams.ts";
import { XDS_LIMITS, type XdsLimits } from "../../src/xds/xds-limits.ts";
import { EAST } from "../resolve/builders.ts";
import * as fc from "../support/fast-check.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import { chosenOf, decodeResponse, encodeRequest, type Request } from "./ads-client.ts";

function setUp(limits: Partial<XdsLimits> = {}) {
  const clock = new VirtualClock();
  const requested = new Set<string>();
  const streams = new Streams({ ...XDS_LIMITS, maxStreams: 10, ...limits }, clock, (targets) => {
    for (const [name, isRequested] of targets) requested[isRequested ? "add" : "delete"](name);
  });
  const settle = () => clock.advance(2 * SEND_INTERVAL_MS);
  const connect = (address = "10.0.0.1") => {
    const state = { responses: [] as string[], end: "", isReading: true, onSent: (): void => {} };
    const stream = streams.open(address, {
      write(bytes, onSent) {
        const { typeUrl, count, assignments } = decodeResponse(bytes);
        const texts = assignments.map((each) => `${each.clusterName}=${chosenOf(each).join()}`);
        state.responses.push(texts.join(" ") || `${count} ${typeUrl.split(".").at(-1)}`);
        state.onSent = onSent;
        if (state.isReading) clock.setTimer(0, onSent);
      },
      refuse: (message) => Object.assign(state, { end: message }),
      abort: () => Object.assign(state, { end: "aborted" }),
    });
    const send = (bytes: Uint8Array) => stream && streams.receive(stream, bytes);
    const request = (type: ResourceType, resourceNames: string[], more: Request = {}) => {
      send(encodeRequest({ typeUrl: TYPE_URLS[type], resourceNames, ...more }));
      return settle();
    };
    return Object.assign(state, { send, request, leave: () => stream && streams.release(stream) });
  };
  const publish = (hosts: Record<string, string>) => {
    const priorities = (host: string) =>
      [{ use: "chosen", clusters: [{ cluster: EAST, ratio: 1, endpoints: [{ host, port: 80 }] }] }] as const;
    streams.update(new Map(Object.entries(hosts).map(([name, host]) => [name, priorities(host)])));
    return settle();
  };
  return { clock, streams, requested, connect, publish, settle };
}

describe("Streams", () => {
  test("reports the targets of a client that requests only endpoints, as a plain Envoy does", async () => {
    const { connect, streams } = setUp();
    await connect().request("endpoints", ["a", "b"]);
    const [{ targetCount, targets } = assert.fail("no client")] = streams.report().clients;
    assert.deepEqual([targetCount, targets], [2, ["a", "b"]]);
  });

  test("sends all listeners when the names change, and nothing for an acknowledgement", async () => {
    const client = setUp().connect();
    await client.request("listener", ["a"]);
    await client.request("listener", ["a"], { responseNonce: "1" });
    await client.request("listener", ["a", "b"], { responseNonce: "1" });
    await client.request("cluster", []);
    assert.deepEqual(client.responses, ["1 Listener", "2 Listener"]);
  });

  test("sends only requested endpoints that have changed", async () => {
    const { connect, publish, requested, settle } = setUp();
    const client = connect();
    await client.request("endpoints", ["a", "b"]);
    assert.deepEqual([client.responses, [...requested]], [[], ["a", "b"]]);
    await publish({ a: "10.1.0.1", b: "10.1.0.2", c: "10.1.0.3" });
    await publish({ a: "10.1.0.1", b: "10.1.0.4" });
    await client.request("endpoints", ["a"]);
    await publish({ b: "10.1.0.5" });
    assert.deepEqual(client.responses, ["a=10.1.0.1 b=10.1.0.2", "b=10.1.0.4"]);
    client.leave();
    await settle();
    assert.equal(requested.size, 0);
  });

  test("keeps serving others while a client does not read, and then sends it the newest endpoints", async () => {
    const { connect, publish } = setUp();
    const [stalled, other] = [connect(), connect()];
    stalled.isReading = false;
    for (const client of [stalled, other]) await client.request("endpoints", ["a"]);
    for (const last of [1, 2, 3]) await publish({ a: `10.1.0.${last}` });
    assert.equal(other.responses.length, 3);
    stalled.onSent();
    assert.deepEqual(stalled.responses, ["a=10.1.0.1", "a=10.1.0.3"]);
  });

  test("limits what one address leaves unread, until its connection is closed", async () => {
    const { clock, connect, publish, settle } = setUp({ maxUnsentBytesPerSource: 1 });
    const [stalled, neighbour, other] = [connect(), connect(), connect("10.0.0.2")];
    stalled.isReading = false;
    for (const client of [stalled, neighbour, other]) await client.request("endpoints", ["a"]);
    await publish({ a: "10.1.0.1" });
    assert.deepEqual([neighbour.responses.length, other.responses.length], [0, 1]);
    await clock.advance(XDS_LIMITS.sendTimeoutMs);
    await settle();
    assert.deepEqual([stalled.end, neighbour.responses], ["aborted", ["a=10.1.0.1"]]);
  });

  test("closes the slowest clients early if all together leave too much unread", async () => {
    const { clock, connect, publish } = setUp({ maxUnsentBytes: 1 });
    const [stalled, other] = [connect(), connect("10.0.0.2")];
    stalled.isReading = false;
    for (const client of [stalled, other]) await client.request("endpoints", ["a"]);
    await publish({ a: "10.1.0.1" });
    assert.deepEqual([stalled.end, other.responses], ["", []]);
    await clock.advance(XDS_LIMITS.crowdedSendTimeoutMs);
    assert.deepEqual([stalled.end, other.end, other.responses], ["aborted", "", ["a=10.1.0.1"]]);
  });

  test("splits a large change into several responses", async () => {
    const { connect, publish } = setUp({ responseBytes: 1 });
    const client = connect();
    await client.request("endpoints", ["a", "b"]);
    await publish({ a: "10.1.0.1", b: "10.1.0.2" });
    assert.deepEqual(client.responses, ["a=10.1.0.1", "b=10.1.0.2"]);
  });

  test("limits streams, and frees them", () => {
    const { connect, streams } = setUp({ maxStreams: 2, maxStreamsPerSource: 1 });
    const clients = ["10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.3"].map((address) => connect(address));
    assert.deepEqual(
      clients.map(({ end }) => end),
      ["", "Its address has 1 streams", "", "xds.maxStreams allows 2 streams"],
    );
    assert.deepEqual(streams.report().refused, { tooManyStreams: 2 });
    clients[0]!.leave();
    assert.equal(connect().end, "");
  });

  test("limits names, and frees those of a refused stream", async () => {
    const { connect } = setUp({ maxNamesPerStream: 2, maxNamesPerSource: 3, maxNames: 4, maxNameLength: 5 });
    const endAfter = async (address: string, ...requests: readonly string[][]) => {
      const client = connect(address);
      for (const names of requests) await client.request("listener", names);
      return client.end;
    };
    assert.equal(await endAfter("10.0.0.1", ["a", "b"], ["a", "b", "c"]), "A stream may request 2 names");
    assert.equal(await endAfter("10.0.0.1", ["a", "b"]), "");
    assert.equal(await endAfter("10.0.0.1", ["a", "b"]), "An address may request 3 names");
    assert.equal(await endAfter("10.0.0.2", ["abcdef"]), "A name has more than 5 characters");
    assert.equal(await endAfter("10.0.0.2", ["a", "b"]), "");
    assert.equal(await endAfter("10.0.0.3", ["a"]), "All clients together may request 4 names");
  });

  test("limits the different targets, and still serves those that others request", async () => {
    const { connect } = setUp({ maxTargets: 2 });
    const clients = [connect(), connect(), connect()];
    for (const [at, names] of [["a", "b"], ["c"], ["a"]].entries())
      await clients[at]!.request("endpoints", names);
    assert.deepEqual(
      clients.map(({ end }) => end),
      ["", "All clients together may request 2 different targets", ""],
    );
  });

  test("limits the rate of requests of an address, also across streams", async () => {
    const { clock, connect, streams } = setUp({ requestBurstBytes: 10_000, requestBytesPerSecond: 1_000 });
    const client = connect();
    for (let count = 0; count < 100; count += 1) client.send(new Uint8Array());
    assert.match(client.end, /too many requests/);
    assert.match(connect().end, /too many requests/);
    assert.deepEqual(Object.keys(streams.report().refused), ["tooManyRequests"]);
    assert.equal(connect("10.0.0.2").end, "");
    await clock.advance(2_000);
    assert.equal(connect().end, "");
  });

  test("keeps a client's texts short and printable, and counts a rejection once", async () => {
    const { connect, streams } = setUp();
    connect();
    const client = connect();
    const text = `\u001b[2J\n${"x".repeat(9_000)}`;
    const rejection = {
      node: { id: text, userAgentName: text },
      errorDetail: { message: text },
      responseNonce: "1",
    };
    await client.request("endpoints", ["a"], rejection);
    await client.request("endpoints", ["a", "b"], rejection);
    const { clients, rejections } = streams.report();
    assert.equal(rejections, 1);
    for (const each of [clients[0]!.node, clients[0]!.userAgent, clients[0]!.rejection!.message])
      assert.match(each, /^\?\[2J\?x{90,500}\.\.\.$/);
    await client.request("endpoints", ["a", "b"], { responseNonce: "2" });
    assert.equal(streams.report().rejecting, 0);
  });

  test("ends only the stream that sends invalid bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        const { connect, streams } = setUp();
        connect();
        const client = connect();
        client.send(bytes);
        assert.equal(streams.report().streams, client.end === "" ? 2 : 1);
      }),
    );
  });
});
