import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Printer } from "../../../src/cli/common/printer.ts";
import { type HttpResponse, httpGet } from "../../../src/runtime/http-get.ts";
import { MARKER, Reads, runWith } from "./reads.ts";
import { twoClusters } from "./two-clusters.ts";

/** Starts `ui`, requests a path twice as the page does, and stops the command. */
async function browse(t: TestContext, path: string, reads: Reads) {
  const responses: HttpResponse[] = [];
  const { mock } = t.mock.method(Printer.prototype, "result", async (_: string, { url }: { url: string }) => {
    responses.push(await httpGet(url + path, t.signal), await httpGet(url + path, t.signal));
    process.emit("SIGHUP", "SIGHUP");
  });
  const { code, stderr } = await runWith(reads, ["ui", "--context=east"]);
  mock.restore();
  assert.equal(code, 0, stderr);
  return { first: responses[0]!, second: responses[1]! };
}

for (const [path, status, notice] of [
  ["page/views", 200, `"level":"unknown","title":"Cannot .*${MARKER}`],
  ["views/0/page/overview", 502, MARKER],
  ["views/0/explain/shop/cart", 502, MARKER],
  ["views/0/whatif?without=west", 502, MARKER],
  ["page/history", 502, "No daemon has sent a history"],
] as const)
  test(`ui reports each failed read in /${path}, and recovers with the next request`, async (t) => {
    await twoClusters(t);
    const reads = new Reads();
    const control = await browse(t, path, reads);
    assert.equal(control.second.status, 200, control.second.body);
    assert.notDeepEqual(reads.all, []);
    for (const read of reads.all) {
      const { first, second } = await browse(t, path, new Reads(read));
      assert.deepEqual([first.status, second.status], [status, 200], read);
      assert.match(first.body, new RegExp(notice), read);
      assert.doesNotMatch(second.body, new RegExp(notice), read);
    }
  });
