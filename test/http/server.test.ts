import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { createServer } from "node:net";
import { test } from "node:test";
import { type HttpSources, serveHttp } from "../../src/http/server.ts";
import { STATUS_SCHEMA } from "../../src/http/status/status.ts";
import { CART } from "../resolve/builders.ts";
import { facts, imported, member } from "./facts.ts";
import { ANY_PORT, sources } from "./sources.ts";

function url(address: { readonly host: string; readonly port: number }, path: string): string {
  return `http://${address.host}:${address.port}${path}`;
}

test("serveHttp serves /status and /explain only at the status address", async () => {
  await using server = await serveHttp({
    probes: ANY_PORT,
    status: { host: "127.0.0.2", port: 0 },
    sources: sources(),
  });
  assert.equal((await fetch(url(server.probes, "/livez"))).status, 200);
  assert.equal(await (await fetch(url(server.probes, "/metrics"))).text(), "up 1\n");
  const root = await fetch(url(server.probes, "/"));
  assert.equal(await root.text(), "No such path: /\nPaths: /livez /readyz /metrics\n");
  assert.equal((await fetch(url(server.probes, "/status"))).status, 404);
  assert.equal((await fetch(url(server.status, "/metrics"))).status, 404);
  const status = await fetch(url(server.status, "/status"));
  assert.match(status.headers.get("content-type") ?? "", /^application\/json/);
  assert.equal(((await status.json()) as { schema: string }).schema, STATUS_SCHEMA);
});

test("/status lists the problems first as text", async () => {
  const status = () =>
    facts({
      members: [member("west", { verdict: "unreachable" })],
      imports: [{ imported: imported("shop/cart") }],
    });
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: sources({ status }) });
  const answer = await fetch(url(server.status, "/status"), { headers: { accept: "text/plain" } });
  assert.match(answer.headers.get("content-type") ?? "", /^text\/plain/);
  const text = await answer.text();
  assert.match(text, /^east in clusterset .*\n\nProblems: \d+\n/);
  assert.match(text, /^ {2}warning +PeerSilent +west: unreachable since/m);
  assert.match(text, /^ {2}west +unreachable /m);
  assert.match(text, /^ {2}shop\/cart +ClusterSetIP .*west 1\/1 ready$/m);
});

test("/status and /explain escape control characters from other clusters, as text and as JSON", async () => {
  const message = "a\u001b[2J\u009b\u202e\nforged";
  await using server = await serveHttp({
    probes: ANY_PORT,
    status: ANY_PORT,
    sources: sources({
      status: () => facts({ imports: [{ imported: imported(CART), refusal: message }] }),
      explain: (service) => ({ ...sources().explain(service)!, problems: [message] }),
    }),
  });
  for (const path of ["/status", `/explain/${CART}`])
    for (const accept of ["text/plain", "application/json"]) {
      const body = await (await fetch(url(server.status, path), { headers: { accept } })).text();
      assert.match(body, /a\\u001b\[2J\\u009b\\u202e\\(n|u000a)forged/, `${path} as ${accept}`);
    }
});

test("/status builds one response at a time", async () => {
  const imports = Array.from({ length: 1_000 }, (_, at) => ({ imported: imported(`shop/s${at}`) }));
  const builds: number[] = [];
  let count = 0;
  const status = () => {
    const build = count++;
    const base = facts({ imports });
    const objectsOf: typeof base.objectsOf = (service) => {
      if (builds.at(-1) !== build) builds.push(build);
      return base.objectsOf(service);
    };
    return { ...base, objectsOf };
  };
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: sources({ status }) });
  await Promise.all([0, 1].map(async () => (await fetch(url(server.status, "/status"))).json()));
  assert.deepEqual(builds, [0, 1]);
});

test("serveHttp opens one listener when both addresses are the same", async () => {
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: sources() });
  assert.deepEqual(server.probes, server.status);
  assert.equal((await fetch(url(server.status, "/status"))).status, 200);
  assert.equal((await fetch(url(server.status, "/livez"))).status, 200);
});

test("/readyz returns 503 with every reason until there is none", async () => {
  let reasons: readonly string[] = ["the API has not answered", "DNS is not open"];
  await using server = await serveHttp({
    probes: ANY_PORT,
    status: ANY_PORT,
    sources: sources({ notReady: () => reasons, notes: () => ["a kind is not served"] }),
  });
  const before = await fetch(url(server.probes, "/readyz"));
  assert.equal(before.status, 503);
  assert.equal(
    await before.text(),
    "not ready:\n- the API has not answered\n- DNS is not open\nnote: a kind is not served\n",
  );
  reasons = [];
  const after = await fetch(url(server.probes, "/readyz"));
  assert.equal(after.status, 200);
  assert.equal(await after.text(), "ok\nnote: a kind is not served\n");
});

test("/explain returns JSON or text, and 404 for a service that is not imported", async () => {
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: sources() });
  const json = await fetch(url(server.status, "/explain/shop/cart"));
  assert.match(json.headers.get("content-type") ?? "", /^application\/json/);
  assert.equal(((await json.json()) as { service: string }).service, "shop/cart");
  const words = await fetch(url(server.status, "/explain/shop/cart"), { headers: { accept: "text/plain" } });
  assert.match(await words.text(), /^ {2}10\.1\.0\.1 {2}chosen: east reports it as ready$/m);
  for (const [path, words] of [
    ["/explain/shop/other", "No cluster exports a service shop/other\n"],
    ["/explain/shop/UPPER", "shop/UPPER is not a valid service name\n"],
  ] as const) {
    const unknown = await fetch(url(server.status, path));
    assert.deepEqual([unknown.status, await unknown.text()], [404, words]);
  }
});

test("errors and /readyz escape control characters", async () => {
  const text = "a\u009b\u202e";
  const unsafe = sources({ whyNotImported: () => text, notes: () => [text] });
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: unsafe });
  for (const path of ["/explain/shop/other", `/trace/shop/${encodeURIComponent(text)}`, "/readyz"])
    assert.match(await (await fetch(url(server.status, path))).text(), /a\\u009b\\u202e/, path);
});

test("/whatif returns a forecast, and 400 for unknown names", async () => {
  const received: unknown[] = [];
  const whatIf: HttpSources["whatIf"] = async (losses) => {
    received.push(...losses);
    return {
      services: 2,
      nothing: [{ service: CART, kind: "nothing", before: "east" }],
      lastResort: [],
      moved: [],
    };
  };
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: sources({ whatIf }) });
  const answer = await fetch(url(server.status, "/whatif?without=west&without=region:us&without=zone:eu-a"), {
    headers: { accept: "text/plain" },
  });
  assert.match(
    await answer.text(),
    /^Without west and region:us and zone:eu-a, of 2 services: 1 would have no endpoints/,
  );
  assert.deepEqual(received, [
    { kind: "cluster", name: "west" },
    { kind: "region", name: "us" },
    { kind: "zone", name: "eu-a" },
  ]);
  for (const query of ["", "?without=", "?without=west&without=planet:x"]) {
    const wrong = await fetch(url(server.status, `/whatif${query}`));
    assert.equal(wrong.status, 400, query);
    assert.match(await wrong.text(), /^Use \/whatif\?without=/);
  }
  for (const [query, words] of [
    ["wset", "No cluster is called wset: did you mean west?\n"],
    ["us", "No cluster is called us: did you mean region:us?\n"],
    ["eu-a", "No cluster is called eu-a: did you mean zone:eu-a?\n"],
    ["mars", "No cluster is called mars; known are east, west\n"],
    ["west&without=region:europe", "No region is called europe; known are us\n"],
  ] as const) {
    const misspelt = await fetch(url(server.status, `/whatif?without=${query}`));
    assert.deepEqual([misspelt.status, await misspelt.text()], [400, words]);
  }
});

test("/whatif refuses a second request, and stops when its client disconnects", async () => {
  const begun = Promise.withResolvers<AbortSignal>();
  const ended = Promise.withResolvers<undefined>();
  const failures: unknown[] = [];
  let count = 0;
  const whatIf: HttpSources["whatIf"] = async (_losses, signal) => {
    count += 1;
    if (count > 1) return { services: 0, nothing: [], lastResort: [], moved: [] };
    signal.addEventListener("abort", () => ended.resolve(undefined));
    begun.resolve(signal);
    return ended.promise;
  };
  const failed = (error: unknown) => failures.push(error);
  await using server = await serveHttp({
    probes: ANY_PORT,
    status: ANY_PORT,
    sources: sources({ whatIf, failed }),
  });
  const client = new AbortController();
  const at = url(server.status, "/whatif?without=west");
  const first = fetch(at, { signal: client.signal });
  const signal = await begun.promise;
  const second = await fetch(at);
  assert.equal(second.status, 503);
  assert.match(second.headers.get("retry-after") ?? "", /^[1-9]\d*$/);
  assert.match(await second.text(), /^Another forecast is running/);
  assert.deepEqual([count, signal.aborted], [1, false]);
  client.abort();
  await assert.rejects(first, { name: "AbortError" });
  await ended.promise;
  assert.equal((await fetch(at)).status, 200);
  assert.deepEqual(failures, []);
});

test("/whatif keeps a silent connection open during the calculation, and limits its idle time again afterwards", async () => {
  const sockets: Socket[] = [];
  const record = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);
  const timeouts: unknown[] = [];
  const whatIf: HttpSources["whatIf"] = async () => {
    timeouts.push(sockets[0]!.timeout);
    return { services: 0, nothing: [], lastResort: [], moved: [] };
  };
  const whatIfPaused: HttpSources["whatIfPaused"] = async () => {
    timeouts.push(sockets[1]!.timeout);
    return { effects: [] };
  };
  await using server = await serveHttp({
    probes: ANY_PORT,
    status: ANY_PORT,
    sources: sources({ whatIf, whatIfPaused }),
  });
  subscribe("net.server.socket", record);
  using _ = { [Symbol.dispose]: () => void unsubscribe("net.server.socket", record) };
  for (const query of ["without=west", "pause=true"]) {
    const { status } = await fetch(url(server.status, `/whatif?${query}`), {
      headers: { connection: "close" },
    });
    assert.equal(status, 200);
  }
  assert.deepEqual(timeouts, [0, 0]);
  assert.deepEqual(
    sockets.map(({ timeout }) => timeout),
    [10_000, 10_000],
  );
});

test("serveHttp returns 405 for every method except GET and HEAD", async () => {
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: sources() });
  for (const method of ["POST", "PUT", "DELETE", "PATCH", "OPTIONS"]) {
    for (const path of ["/status", "/livez", "/nothing"]) {
      const answer = await fetch(url(server.status, path), {
        method,
        ...(method === "POST" && { body: "x" }),
      });
      assert.equal(answer.status, 405, `${method} ${path}`);
      assert.equal(answer.headers.get("allow"), "GET, HEAD");
    }
  }
  assert.equal((await fetch(url(server.status, "/status"), { method: "HEAD" })).status, 200);
});

test("serveHttp returns 500 without details when a source throws", async () => {
  const failures: string[] = [];
  const broken = sources({
    failed: (error, at) => failures.push(`${at}: ${(error as Error).message}`),
    status: () => {
      throw new Error("secret detail");
    },
  });
  await using server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: broken });
  const answer = await fetch(url(server.status, "/status"));
  assert.equal(answer.status, 500);
  assert(!(await answer.text()).includes("secret"), "details are only in the log");
  assert.deepEqual(failures, ["/status: secret detail"]);
  assert.equal((await fetch(url(server.probes, "/livez"))).status, 200);
});

test("serveHttp names a taken address", async () => {
  const holder = createServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => holder.once("listening", resolve));
  const address = holder.address();
  assert(typeof address === "object" && address !== null);
  const taken = { host: "127.0.0.1", port: address.port };
  await assert.rejects(serveHttp({ probes: taken, status: ANY_PORT, sources: sources() }), {
    code: "PORT_TAKEN",
    message: new RegExp(`127\\.0\\.0\\.1:${address.port}.*in use`),
  });
  holder.close();
});

test("serveHttp reports an address that this machine does not have as CONFIG_INVALID", async () => {
  const elsewhere = { host: "192.0.2.1", port: 0 }; // RFC 5737: for documentation.
  await assert.rejects(serveHttp({ probes: ANY_PORT, status: elsewhere, sources: sources() }), {
    code: "CONFIG_INVALID",
    message: /192\.0\.2\.1:0: .*EADDRNOTAVAIL/,
  });
});
