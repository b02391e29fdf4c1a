import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { hashName, wireName } from "../../../src/dns/message/name.ts";
import { ENTRY_KEY, ENTRY_KEY_LENGTH } from "../../../src/dns/table/entry.ts";
import { DELETED, SLOTS, TableReader } from "../../../src/dns/table/table-reader.ts";
import { TableWriter } from "../../../src/dns/table/table-writer.ts";
import * as fc from "../../support/fast-check.ts";
import { seededRandom } from "../wire.ts";

const SEED = 0x1234_5678;

function createTable(maxBytes = 2 ** 24, slotCount = 2 ** 12): TableWriter {
  return new TableWriter({ maxBytes, slotCount, seed: SEED });
}

function keyOf(name: string): Uint8Array {
  return wireName(name)!;
}

/** An entry in which each byte after the name is `mark`. */
function entry(name: string, sizeBytes: number, mark: number): Uint8Array {
  const key = keyOf(name);
  const bytes = new Uint8Array(ENTRY_KEY + key.length + sizeBytes);
  bytes[ENTRY_KEY_LENGTH] = key.length;
  bytes.set(key, ENTRY_KEY);
  bytes.fill(mark, ENTRY_KEY + key.length);
  return bytes;
}

/** Returns the first byte after the name in the entry, or undefined if there is no entry. */
function markOf(reader: TableReader, name: string): number | undefined {
  const key = keyOf(name);
  reader.enter();
  const at = reader.find(key, key.length, hashName(key, SEED));
  const mark = at === 0 ? undefined : reader.bytes[at + ENTRY_KEY + key.length];
  reader.leave();
  return mark;
}

test("TableWriter behaves like a Map for any sequence of changes", async () => {
  const step = fc.record({
    name: fc.integer({ min: 0, max: 60 }).map((n) => `n${n}.svc`),
    sizeBytes: fc.integer({ min: 1, max: 60_000 }),
    mark: fc.integer({ min: 0, max: 255 }),
    kind: fc.constantFrom("put", "put", "remove", "publish"),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const table = createTable(2 ** 24, 128); // With few slots, the writer often copies all names to its other array of slots.
      const reader = new TableReader(table.buffer, 0);
      const model = new Map<string, number>();
      for (const { kind, name, sizeBytes, mark } of steps) {
        if (kind === "publish") table.publish(0);
        else if (kind === "remove") assert.equal(table.remove(keyOf(name)), model.delete(name));
        else {
          assert.notEqual(table.put(entry(name, sizeBytes, mark)), "full");
          model.set(name, mark);
        }
      }
      for (let n = 0; n <= 60; n += 1) assert.equal(markOf(reader, `n${n}.svc`), model.get(`n${n}.svc`));
      assert.equal(table.usage.names, model.size);
    }),
    { numRuns: 50 },
  );
});

test("TableWriter.put returns same for an equal entry", () => {
  const table = createTable();
  assert.equal(table.put(entry("a.svc", 10, 1)), "written");
  assert.equal(table.put(entry("a.svc", 10, 1)), "same");
  assert.equal(table.put(entry("a.svc", 10, 2)), "written");
  assert.equal(table.put(entry("a.svc", 11, 2)), "written");
});

test("TableWriter keeps its maximum size while entries change", () => {
  const table = createTable(2 ** 21);
  const reader = new TableReader(table.buffer, 0);
  const random = seededRandom(1);
  for (let i = 0; i < 20_000; i += 1) {
    const name = `n${Math.floor(random() * 50)}.svc`;
    if (random() < 0.2) table.remove(keyOf(name));
    else assert.notEqual(table.put(entry(name, Math.floor(random() * 10_000), i & 0xff)), "full");
    if (i % 7 === 0) table.publish(i);
  }
  assert.ok(table.buffer.byteLength <= 2 ** 21 + 2 ** 20);
  assert.equal(markOf(reader, "never.svc"), undefined);
});

test("TableWriter does not grow while one of many entries is rewritten", () => {
  const table = createTable(2 ** 26);
  for (let n = 0; n < 500; n += 1) table.put(entry(`still-${n}.svc`, 1_000, 1));
  table.publish(0);
  for (let i = 0; i < 20_000; i += 1) {
    table.put(entry("busy.svc", 1_000, i & 0xff));
    table.publish(i);
  }
  // The entries need 0.5 MB. The limit leaves room for memory that is not compacted yet.
  assert.ok(table.buffer.byteLength < 4 * 2 ** 20, `${table.buffer.byteLength} bytes`);
});

test("TableWriter reuses memory only after all readers that may read it have left", () => {
  const table = createTable();
  const reader = new TableReader(table.buffer, 0);
  table.put(entry("a.svc", 1_000, 7));
  table.publish(0);
  const key = keyOf("a.svc");
  reader.enter();
  reader.enter();
  reader.leave();
  const at = reader.find(key, key.length, hashName(key, SEED));
  for (let i = 0; i < 5_000; i += 1) {
    table.put(entry("a.svc", 1_000, 8 + (i & 1)));
    table.publish(i);
  }
  const held = table.buffer.byteLength;
  assert.ok(held > 4 * 2 ** 20, "no memory is reused");
  assert.ok(reader.bytes.subarray(at + ENTRY_KEY + key.length, at + 1_000).every((byte) => byte === 7));
  reader.leave();
  for (let i = 0; i < 5_000; i += 1) {
    table.put(entry("a.svc", 1_000, 8 + (i & 1)));
    table.publish(i);
  }
  assert.equal(table.buffer.byteLength, held);
});

test("TableWriter reuses memory of entries that were removed before the current reader entered", () => {
  const table = createTable();
  const early = new TableReader(table.buffer, 0);
  const late = new TableReader(table.buffer, 1);
  const rewrite = (times: number) => {
    for (let i = 0; i < times; i += 1) {
      table.put(entry("a.svc", 1_000, i & 1));
      table.publish(i);
    }
  };
  early.enter();
  rewrite(5_000);
  const held = table.buffer.byteLength;
  early.leave();
  late.enter();
  rewrite(3_000);
  assert.equal(table.buffer.byteLength, held);
});

test("TableWriter.releaseReader releases a reader that did not leave", () => {
  const table = createTable();
  const reader = new TableReader(table.buffer, 3);
  reader.enter();
  table.releaseReader(3);
  for (let i = 0; i < 5_000; i += 1) {
    table.put(entry("a.svc", 1_000, i & 1));
    table.publish(i);
  }
  assert.ok(table.buffer.byteLength < 2 * 2 ** 20);
});

test("TableWriter.put returns full and keeps the old entry, until there is room", () => {
  const table = createTable(2 ** 20);
  const reader = new TableReader(table.buffer, 0);
  const names: string[] = [];
  while (table.put(entry(`n${names.length}.svc`, 20_000, 1)) === "written")
    names.push(`n${names.length}.svc`);
  assert.ok(names.length > 20);
  for (const name of names) assert.equal(markOf(reader, name), 1);
  assert.equal(table.put(entry(names[0]!, 20_000, 2)), "full");
  assert.equal(markOf(reader, names[0]!), 1);
  // Remove every second entry. No segment is free until the writer has compacted the remaining entries.
  for (let n = 0; n < names.length; n += 2) table.remove(keyOf(names[n]!));
  table.publish(0);
  assert.equal(table.put(entry("late.svc", 20_000, 3)), "written");
  assert.equal(markOf(reader, "late.svc"), 3);
  for (let n = 1; n < names.length; n += 2) assert.equal(markOf(reader, names[n]!), 1);
});

test("TableWriter.put returns full for more names than 70 % of the slots", () => {
  const table = createTable(2 ** 24, 1_024);
  let names = 0;
  while (table.put(entry(`n${names}.svc`, 1, 1)) === "written") names += 1;
  assert.equal(names, Math.ceil(1_024 * 0.7));
  assert.equal(table.put(entry("n0.svc", 1, 2)), "written", "an existing name can change");
});

test("TableWriter limits the number of deleted slots", () => {
  const slotCount = 1_024;
  const table = createTable(2 ** 24, slotCount);
  const names = Array.from({ length: slotCount / 2 }, (_, n) => `n${n}.svc`);
  for (const name of names) table.put(entry(name, 1, 1));
  for (let round = 0; round < 20 * slotCount; round += 1) {
    const at = round % names.length;
    table.remove(keyOf(names[at]!));
    names[at] = `later-${round}.svc`;
    table.put(entry(names[at], 1, 2));
    if (round % 8 === 0) table.publish(round);
  }
  const words = new Int32Array(table.buffer);
  const slots = words.subarray(words[SLOTS], words[SLOTS]! + slotCount);
  assert.ok(slots.filter((slot) => slot === DELETED).length < 0.12 * slotCount);
  assert.equal(slots.filter((slot) => slot > DELETED).length, names.length);
});

test("TableReader finds names added after the table grew", () => {
  const table = createTable();
  const reader = new TableReader(table.buffer, 0);
  for (let n = 0; n < 100; n += 1) table.put(entry(`n${n}.svc`, 50_000, n));
  for (let n = 0; n < 100; n += 1) assert.equal(markOf(reader, `n${n}.svc`), n);
});

test("TableReader returns only complete entries while another thread rewrites them", {
  timeout: 20_000,
}, async () => {
  const table = createTable(2 ** 23, 1_024);
  const names = Array.from({ length: 20 }, (_, n) => `n${n}.svc`);
  for (const name of names) table.put(entry(name, 500, 0));
  table.publish(0);
  const stop = new Int32Array(new SharedArrayBuffer(8));
  const worker = new Worker(new URL("../table-reader.ts", import.meta.url), {
    workerData: { buffer: table.buffer, index: 5, seed: SEED, names, stop: stop.buffer },
  });
  await once(worker, "message");
  const random = seededRandom(2);
  let writes = 0;
  for (; writes < 20_000 || Atomics.load(stop, 1) < 20_000; writes += 1) {
    const name = names[Math.floor(random() * names.length)]!;
    table.put(entry(name, 200 + Math.floor(random() * 3_000), writes & 0xff));
    table.put(entry(`passing-${writes}.svc`, 1, 0));
    table.remove(keyOf(`passing-${writes - 100}.svc`));
    if (writes % 3 === 0) table.publish(writes);
  }
  Atomics.store(stop, 0, 1);
  const [{ torn, missing }] = (await once(worker, "message")) as [Record<string, number>];
  await worker.terminate();
  assert.deepEqual({ torn, missing }, { torn: 0, missing: 0 });
});
