import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import { Store } from "../../src/store/store.ts";
import { ChangeRecorder, MAX_CHANGES, TIMEOUT_MS } from "../../src/tracing/change-recorder.ts";
import { type ChangeTrace, describeStep } from "../../src/tracing/service-trace.ts";
import { signHead } from "../../src/trust/signatures.ts";
import { exportState } from "../sim/world/exports.ts";
import { testIdentity } from "../support/test-identities.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const EAST = parseClusterId("east");
const WEST = parseClusterId("west");
const CART = parseServiceName("shop/cart");

class Daemon {
  readonly clock = new VirtualClock();
  readonly sent: ChangeTrace[] = [];
  readonly store: Store;
  readonly recorder: ChangeRecorder;

  constructor(cluster = EAST) {
    this.store = new Store(cluster);
    this.recorder = new ChangeRecorder({
      store: this.store,
      clock: this.clock,
      replica: { isLeader: true },
      spans: { send: (_service, change) => void this.sent.push(change) },
    });
  }

  publish(service: string = CART, port = 80): void {
    this.store.publish(exportState(EAST, service, { port, endpoints: [{ number: 1, ready: true }] }));
  }

  sign(seq: bigint): void {
    const mark = { epoch: 1n, seq, nonce: "ab".repeat(16), beacon: seq };
    const head = { clusterset: "set", cluster: EAST, instanceUid: "uid", scope: "", mark, drainSeconds: 0 };
    const services = this.store.flushOwn(mark, (tree) =>
      signHead(testIdentity(EAST), { ...head, phase: "complete", count: tree.live, root: tree.root() }),
    );
    this.recorder.signed(services, [WEST]);
  }

  acknowledge(seq: bigint): void {
    this.recorder.propagation.acknowledged(WEST, { epoch: 1n, seq }, this.clock.now());
  }

  get last(): ChangeTrace {
    return this.recorder.traceOf(CART).changes[0]!;
  }
}

test("ChangeRecorder times each step, sends the change once, and ignores later work on the service", async () => {
  const east = new Daemon();
  east.publish();
  assert.deepEqual(east.last.waitingFor, ["sign"]);
  await east.clock.advance(2);
  east.sign(1n);
  east.recorder.resolved([CART]);
  await east.clock.advance(8_000);
  assert.deepEqual(east.last.waitingFor, ["acknowledge west", "write"]);
  east.acknowledge(1n);
  east.recorder.step(CART, "write Service");
  east.recorder.reconciled(CART, 1);
  assert.deepEqual(east.last.waitingFor, ["write"], "that run began before the resolution");
  east.recorder.reconciled(CART, 2);
  await east.clock.advance(3_000);
  east.recorder.resolved([CART]);
  east.recorder.step(CART, "dns");
  assert.deepEqual(
    east.last.steps.map((step) => `${describeStep(step)} ${step.startMs}-${step.endMs}`),
    ["sign 0-2", "resolve 0-2", "acknowledge west 2-8002", "write Service 2-8002"],
  );
  assert.deepEqual(east.sent, [east.last]);
  assert.equal(east.clock.sleeperCount, 0);
});

test("ChangeRecorder computes the same trace id in both clusters, also for a removal", () => {
  const [east, west] = [new Daemon(), new Daemon(WEST)];
  const ids = [1n, 2n].map((seq) => {
    if (seq === 1n) east.publish();
    else east.store.retract(CART);
    east.sign(seq);
    west.store.accept(EAST, east.store.logOf(EAST)!);
    assert.deepEqual(west.last.signed, east.last.signed);
    return west.last.signed?.traceId;
  });
  assert.notEqual(ids[0], ids[1]);
});

test("ChangeRecorder reports a change that times out, with the last error", async () => {
  const east = new Daemon();
  east.publish();
  east.sign(1n);
  east.recorder.resolved([CART]);
  for (const error of ["timeout", "exceeded quota"]) east.recorder.step(CART, "write Service", error);
  await east.clock.advance(TIMEOUT_MS);
  assert.deepEqual(east.sent[0]?.waitingFor, ["acknowledge west", "write"]);
  assert.deepEqual(
    east.sent[0].steps.flatMap(({ error }) => error ?? []),
    ["exceeded quota"],
  );
});

test("ChangeRecorder keeps a limited number of changes, and records again after a burst", async () => {
  const east = new Daemon();
  const services = Array.from({ length: MAX_CHANGES + 10 }, (_, at) => parseServiceName(`shop/s${at}`));
  const count = (): number => services.flatMap((service) => east.recorder.traceOf(service).changes).length;
  for (const service of services) east.publish(service);
  assert.equal(count(), MAX_CHANGES);
  await east.clock.advance(TIMEOUT_MS);
  east.publish();
  assert.equal(east.last.origin, EAST);
  assert.equal(count(), MAX_CHANGES - 1);
});

test("Propagation counts each flush once, from its change to the first acknowledgement that covers it", async () => {
  const east = new Daemon();
  for (const seq of [1n, 2n, 3n]) {
    east.publish(CART, Number(seq));
    await east.clock.advance(1_000);
    east.sign(seq);
  }
  east.acknowledge(2n);
  east.acknowledge(2n);
  assert.equal(east.recorder.propagation.durations()[0]?.seconds.sum, 3 + 2);
  east.recorder.propagation.forget(WEST);
  assert.deepEqual(east.recorder.propagation.durations(), []);
});
