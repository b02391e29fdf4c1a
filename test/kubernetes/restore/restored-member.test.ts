import assert from "node:assert/strict";
import { test } from "node:test";
import { memberStatus } from "../../../src/kubernetes/clusterset-member/member-status.ts";
import type { ClusterSetMemberObject } from "../../../src/kubernetes/objects/types.ts";
import { readRestoredMember } from "../../../src/kubernetes/restore/restored-member.ts";
import type { JsonObject } from "../../../src/text/json.ts";
import { WEST } from "../../resolve/builders.ts";
import { memberView } from "../world.ts";

const META = {
  namespace: "",
  name: "west",
  uid: "",
  resourceVersion: "",
  generation: 1,
  deleting: false,
  labels: {},
  annotations: {},
  owners: [],
};

test("readRestoredMember reads the proof that memberStatus wrote", () => {
  const head = { epoch: 3n, nonce: "ab", seq: 2n, beacon: 1n };
  const proof = {
    head: Buffer.alloc(250, 7),
    signature: Buffer.alloc(64, 255),
    certificates: [Buffer.alloc(600, 8), Buffer.alloc(701, 9)],
  };
  for (const written of [{ head, proof }, { head }]) {
    const status = memberStatus(memberView(WEST, written), {}, 0);
    const read = readRestoredMember({ meta: META, spec: {}, status });
    assert.deepEqual({ head: read?.head, ...(read?.proof && { proof: read.proof }) }, written);
  }
});

test("readRestoredMember accepts any status", () => {
  const read = (status: JsonObject, name = "west") =>
    readRestoredMember({ meta: { ...META, name }, spec: {}, status } satisfies ClusterSetMemberObject);
  assert.equal(read({}), undefined);
  assert.equal(read({ verdict: "unknown" }), undefined);
  assert.equal(read({ verdict: "left" }, "Not.An.Id"), undefined);
  assert.deepEqual(
    read({ verdict: "left", since: 5, addresses: [1, "a:1", null], head: { epoch: "x" }, region: {} }),
    {
      cluster: "west",
      instanceUid: "",
      verdict: "left",
      sinceMs: 0,
      addresses: ["a:1"],
      region: "",
      zone: "",
      network: "",
    },
  );
});
