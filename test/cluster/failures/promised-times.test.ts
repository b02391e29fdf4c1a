import assert from "node:assert/strict";
import { test } from "node:test";
import { readManual } from "../../clients/install/manual.ts";
import { PROMISED_SECONDS } from "./promised-times.ts";

const ROWS: Readonly<Record<keyof typeof PROMISED_SECONDS, RegExp>> = {
  node: /^\| A node or zone .*\| (\d+) s/m,
  unreportedNode: /^\| A node fails while .*\| (\d+) s/m,
  pod: /^\| One ready pod .*\| (\d+) s/m,
  port: /^\| A port, .*\| (\d+) s/m,
  externalAddress: /^\| A load balancer .*\| (\d+) s/m,
  path: /^\| The path between pods .*\| (\d+) s/m,
  cluster: /^\| A cluster \|.*\| (\d+) s/m,
  relayedCluster: /(\d+) s if reached through another cluster/,
  afterShutdown: /^\| A cluster, after its daemon .*\| (\d+) s/m,
};

test("the staged failures have the time limits that the manual promises", () => {
  const page = readManual("reference/checks");
  const promised = Object.entries(ROWS).map(([failure, row]) => [failure, Number(row.exec(page)?.[1])]);
  assert.deepEqual(Object.fromEntries(promised), PROMISED_SECONDS);
});
