import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryDeletion, type TrackedEntry } from "../../src/node-agent/entry-deletion.ts";
import { ROUND_LIMITS, UnansweredHandshakes } from "../../src/node-agent/unanswered-handshakes.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import { Namespace } from "./rig/namespace.ts";

const LISTED = ["10.0.2.10"];
const deletion = EntryDeletion.load()!;

/** @param seconds until it expires. A new entry has 120 */
function handshake(port: number, seconds = 100): string {
  return `-s 10.0.1.2 -d 10.0.96.1 --sport ${port} --dport 80 -t ${seconds} --state SYN_SENT --dst-nat ${LISTED[0]}`;
}

function portsOn(node: Namespace): readonly number[] {
  return Array.from(node.run("conntrack --dump").matchAll(/sport=(\d+) dport=80/g), ([, port]) =>
    Number(port),
  ).sort((a, b) => a - b);
}

/** Returns a function that lets some time pass, and plays one round on the node. */
function roundsOn(node: Namespace): (afterMs: number, listed?: readonly string[]) => Promise<void> {
  const clock = new VirtualClock();
  const handshakes = new UnansweredHandshakes(clock, {
    delete: (entries) => node.inside(() => deletion.delete(entries)),
  });
  return async (afterMs, listed = LISTED) => {
    await clock.advance(afterMs);
    await node.inside(() => handshakes.delete(listed)); // It starts `conntrack` before it first waits.
  };
}

test("UnansweredHandshakes deletes an entry only if it has seen it twice, a second apart, without a response", async (t) => {
  t.mock.method(console, "log", () => {});
  const node = new Namespace();
  const round = roundsOn(node);
  node.track([handshake(2000), handshake(2001)]);
  await round(0);
  node.track([handshake(2002)]);
  await round(999);
  assert.deepEqual(portsOn(node), [2000, 2001, 2002]);
  node.run("conntrack --delete --proto tcp --sport 2001");
  node.track([handshake(2001).replace("SYN_SENT", "ESTABLISHED --status SEEN_REPLY")]);
  await round(1);
  assert.deepEqual(portsOn(node), [2001, 2002]);
  await round(1_000, ["10.0.2.11"]);
  assert.deepEqual(portsOn(node), [2001, 2002], "its address is no longer listed");
});

test("UnansweredHandshakes keeps an entry whose id it has seen before, but whose timeout shows that it is new", async () => {
  const node = new Namespace();
  const round = roundsOn(node);
  node.track([handshake(2000, 600)]); // It still looks new if the test is slow.
  await round(0);
  await round(1_000);
  assert.deepEqual(portsOn(node), [2000]);
});

test("UnansweredHandshakes limits a round, and deletes the rest later", async (t) => {
  t.mock.method(console, "log", () => {});
  const node = new Namespace();
  const round = roundsOn(node);
  node.track(Array.from({ length: ROUND_LIMITS.listed + 10 }, (_, at) => handshake(2000 + at)));
  for (const left of [ROUND_LIMITS.listed + 10, 10, 10, 0]) {
    await round(1_000);
    assert.equal(portsOn(node).length, left);
  }
});

test("EntryDeletion deletes nothing for another id, and reports the errors of the kernel", () => {
  const node = new Namespace();
  node.track([handshake(2000), handshake(2001)]);
  const id = Number(/id=(\d+)/.exec(node.run("conntrack --dump --proto tcp --sport 2000 --output id"))![1]);
  const tuple = { source: "10.0.1.2", destination: "10.0.96.1", sourcePort: 2000, destinationPort: 80 };
  const entry: TrackedEntry = { ...tuple, zone: 0, id };
  const tryToDelete = (...entries: readonly TrackedEntry[]) => node.inside(() => deletion.delete(entries));
  assert.deepEqual(tryToDelete({ ...entry, id: id + 1 }, { ...entry, zone: 1 }), { count: 0, errors: [] });
  assert.deepEqual(portsOn(node), [2000, 2001]);
  const mixedFamilies = { ...entry, source: "fd00:1::2" };
  const { count, errors } = tryToDelete(mixedFamilies, entry);
  assert.deepEqual([count, portsOn(node)], [1, [2001]]);
  assert.match(errors.join(), /^(EINVAL|ERANGE)$/);
});
