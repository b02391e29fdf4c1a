import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { cached } from "./cache.ts";

const DAY_MS = 24 * 3_600_000;
const before = process.env.XDG_CACHE_HOME;
let home = "";

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "causeway-cache-"));
  process.env.XDG_CACHE_HOME = home;
});
afterEach(() => {
  rmSync(home, { recursive: true });
  if (before === undefined) delete process.env.XDG_CACHE_HOME;
  else process.env.XDG_CACHE_HOME = before;
});

async function fill(into: string): Promise<void> {
  writeFileSync(join(into, "program"), "content");
}

function folders(): readonly string[] {
  return readdirSync(join(home, "causeway", "programs"));
}

test("cached creates a folder only once", async () => {
  const first = await cached("etcd-1", fill);
  const second = await cached("etcd-1", () => assert.fail("it is there already"));
  assert.equal(second, first);
  assert.equal(readFileSync(join(second, "program"), "utf8"), "content");
});

test("cached keeps nothing of a failed attempt", async () => {
  await assert.rejects(
    cached("etcd-1", async (into) => {
      await fill(into);
      throw new Error("no compiler");
    }),
    /no compiler/,
  );
  assert.deepEqual(folders(), []);
});

test("cached keeps the first result of two concurrent attempts", async () => {
  const both = await Promise.all([cached("etcd-1", fill), cached("etcd-1", fill)]);
  assert.deepEqual(
    both.map((folder) => basename(folder)),
    ["etcd-1", "etcd-1"],
  );
  assert.deepEqual(folders(), ["etcd-1"]);
});

test("cached removes folders that were unused for a month when it creates a new one", async () => {
  for (const [key, ageDays] of [
    ["etcd-1", 31],
    ["etcd-2", 29],
  ] as const) {
    const usedAt = new Date(Date.now() - ageDays * DAY_MS);
    utimesSync(await cached(key, fill), usedAt, usedAt);
  }
  await cached("etcd-3", fill);
  assert.deepEqual(folders().toSorted(), ["etcd-2", "etcd-3"]);
});

test("cached keeps a running build whose folder has the time of an old archive", async () => {
  const folder = await cached("base-layer", async (into) => {
    utimesSync(into, 0, 0);
    await cached("etcd-1", fill);
    await fill(into);
  });
  assert.equal(readFileSync(join(folder, "program"), "utf8"), "content");
});
