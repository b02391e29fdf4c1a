import assert from "node:assert/strict";
import { test } from "node:test";
import type { Port } from "../../../src/model/record.ts";
import { mergePorts, portMapper } from "../../../src/resolve/merge/merge-ports.ts";
import { toExporter } from "../../../src/resolve/merge/precedence.ts";
import * as fc from "../../support/fast-check.ts";
import { EAST, makeRecord, makeState, NORTH, servicePorts, WEST } from "../builders.ts";

/** @param text such as `http:80/TCP`, or `:80/TCP` for a port without a name */
function port(text: string): Port {
  const [name = "", number = "", protocol = ""] = text.split(/[:/]/);
  return { name, port: Number(number), protocol: protocol as Port["protocol"] };
}

function merge(...lists: readonly (readonly string[])[]): ReturnType<typeof mergePorts> {
  const clusters = [EAST, WEST, NORTH];
  return mergePorts(
    lists.map((list, at) => toExporter(makeState(clusters[at]!, { ports: list.map(port) }), undefined)),
  );
}

function shown(ports: readonly Port[]): readonly string[] {
  return ports.map(({ name, port, protocol }) => `${name}:${port}/${protocol}`);
}

const UNIONS = [
  {
    title: "takes the union (KEP-1645, Service Port)",
    lists: [
      ["tcp:42/TCP", "udp:42/UDP"],
      ["tcp:42/TCP", "stcp:142/SCTP"],
    ],
    union: ["tcp:42/TCP", "udp:42/UDP", "stcp:142/SCTP"],
    dropped: [],
  },
  {
    title: "keeps the port of the oldest export where a name clashes",
    lists: [["tcp:42/TCP"], ["tcp:43/TCP"]],
    union: ["tcp:42/TCP"],
    dropped: ["tcp:43/TCP"],
  },
  {
    title: "keeps the name of the oldest export where protocol and number clash",
    lists: [["http:80/TCP"], ["web:80/TCP"]],
    union: ["http:80/TCP"],
    dropped: [],
  },
  {
    title: "takes the same number twice for different protocols",
    lists: [["dns:53/UDP"], ["dns-tcp:53/TCP"]],
    union: ["dns:53/UDP", "dns-tcp:53/TCP"],
    dropped: [],
  },
  {
    title: "takes a third cluster's port whose number only a dropped port had",
    lists: [["tcp:42/TCP"], ["tcp:4242/TCP"], ["alt:4242/TCP"]],
    union: ["tcp:42/TCP", "alt:4242/TCP"],
    dropped: [],
  },
  {
    title: "drops a named port beside an older unnamed one",
    lists: [[":80/TCP"], ["https:443/TCP"]],
    union: [":80/TCP"],
    dropped: ["https:443/TCP"],
  },
  {
    title: "drops an unnamed port beside older named ones",
    lists: [["http:80/TCP"], [":8080/TCP"]],
    union: ["http:80/TCP"],
    dropped: [":8080/TCP"],
  },
  {
    title: "serves an unnamed port under the older name",
    lists: [["http:80/TCP"], [":80/TCP"]],
    union: ["http:80/TCP"],
    dropped: [],
  },
  {
    title: "drops a second unnamed port of another number",
    lists: [[":80/TCP"], [":81/TCP"]],
    union: [":80/TCP"],
    dropped: [":81/TCP"],
  },
  { title: "is empty when a headless service has no ports", lists: [[]], union: [], dropped: [] },
];

for (const { title, lists, union, dropped } of UNIONS) {
  test(`mergePorts ${title}`, () => {
    const merged = merge(...lists);
    assert.deepEqual(shown(merged.ports), union);
    assert.deepEqual(shown(merged.dropped.map((drop) => drop.port)), dropped);
  });
}

test("mergePorts returns valid Service ports, with all ports of the oldest export", async () => {
  await fc.assert(
    fc.property(fc.array(servicePorts, { minLength: 1, maxLength: 4 }), (lists) => {
      const exporters = lists.map((ports) => toExporter(makeState(EAST, { ports }), undefined));
      const { ports } = mergePorts(exporters);
      assert.equal(new Set(ports.map(({ name }) => name)).size, ports.length);
      assert.equal(new Set(ports.map((merged) => `${merged.protocol}/${merged.port}`)).size, ports.length);
      assert.ok(ports.length === 1 || ports.every(({ name }) => name !== ""));
      assert.deepEqual(ports.slice(0, lists[0]!.length), lists[0]);
    }),
  );
});

const MAPPINGS = [
  {
    title: "keeps ports that the import has",
    own: ["http:80/TCP"],
    merged: ["http:80/TCP", "grpc:90/TCP"],
    endpoint: ["http:8080/TCP"],
    mapped: ["http:8080/TCP"],
  },
  {
    title:
      "drops a port whose Service port has another number than the winner's (traffic to 42 must not reach 4242)",
    own: ["tcp:4242/TCP"],
    merged: ["tcp:42/TCP"],
    endpoint: ["tcp:9000/TCP"],
    mapped: [],
  },
  {
    title: "drops a port whose Service port has another protocol than the winner's",
    own: ["dns:53/UDP"],
    merged: ["dns:53/TCP"],
    endpoint: ["dns:5353/UDP"],
    mapped: [],
  },
  {
    title: "renames a port whose name lost a conflict",
    own: ["web:80/TCP"],
    merged: ["http:80/TCP"],
    endpoint: ["web:8080/TCP"],
    mapped: ["http:8080/TCP"],
  },
  {
    title: "names an unnamed port",
    own: [":80/TCP"],
    merged: ["http:80/TCP"],
    endpoint: [":8080/TCP"],
    mapped: ["http:8080/TCP"],
  },
  {
    title: "swaps names that two clusters use the other way round",
    own: ["a:80/TCP", "b:81/TCP"],
    merged: ["b:80/TCP", "a:81/TCP"],
    endpoint: ["a:8080/TCP", "b:8081/TCP"],
    mapped: ["b:8080/TCP", "a:8081/TCP"],
  },
  {
    title: "returns each port once, even if a record has it twice",
    own: ["a:80/TCP", "b:80/TCP"],
    merged: ["http:80/TCP"],
    endpoint: ["a:8080/TCP", "b:8081/TCP"],
    mapped: ["http:8080/TCP"],
  },
  {
    title: "drops a port of the endpoint that the exported Service does not have",
    own: ["http:80/TCP"],
    merged: ["http:80/TCP", "debug:6060/TCP"],
    endpoint: ["http:8080/TCP", "debug:6060/TCP"],
    mapped: ["http:8080/TCP"],
  },
];

for (const { title, own, merged, endpoint, mapped } of MAPPINGS) {
  test(`portMapper ${title}`, () => {
    const map = portMapper(makeRecord({ ports: own.map(port) }), merged.map(port));
    assert.deepEqual(shown(map(endpoint.map(port))), mapped);
  });
}

test("portMapper returns the same array for equal lists", () => {
  const map = portMapper(makeRecord({ ports: [port("web:80/TCP")] }), [port("http:80/TCP")]);
  const first = map([port("web:8080/TCP")]);
  assert.equal(map([port("web:8080/TCP")]), first);
  assert.notEqual(map([port("web:8081/TCP")]), first);
});

test("portMapper returns its argument if no port changes", () => {
  const ports = [port("http:8080/TCP")];
  const map = portMapper(makeRecord({ ports: [port("http:80/TCP")] }), [port("http:80/TCP")]);
  assert.equal(map(ports), ports);
});
