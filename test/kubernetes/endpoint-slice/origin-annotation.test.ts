import assert from "node:assert/strict";
import { test } from "node:test";
import {
  isSameOrigin,
  originText,
  readOrigin,
} from "../../../src/kubernetes/endpoint-slice/origin-annotation.ts";
import { ATTACHED_CLUSTER_LABEL } from "../../../src/model/well-known-labels.ts";
import { makeEndpoint } from "../../resolve/builders.ts";
import { planOf, portsOf } from "./slices.ts";

const READY = { ready: true, serving: true, terminating: false };

test("readOrigin returns each value of the origin that the slice does not show", () => {
  const plan = planOf("a p ready1 ready2");
  const [first, second] = plan.endpoints;
  const restore = (reported: object, changes: object = {}) => {
    const endpoint = { ...second!.endpoint, ...reported };
    return readOrigin(originText({ ...plan, ...changes, endpoints: [first!, { ...second!, endpoint }] }), [
      first!.endpoint,
      endpoint,
    ]);
  };
  assert.equal(originText(plan), undefined);
  for (const change of [{ ready: false }, { serving: false }, { terminating: true }])
    assert.deepEqual(restore(change), { origin: { conditions: [READY, { ...READY, ...change }] } });
  assert.deepEqual(restore({ isNodeDown: true }), { origin: { nodeDown: new Set([1]) } });
  assert.deepEqual(restore({}, { originPorts: portsOf("q") }), { origin: { ports: portsOf("q") } });
  assert.deepEqual(restore({ ready: false }, { labels: { [ATTACHED_CLUSTER_LABEL]: "west" } }), {
    origin: {},
  });
});

test("readOrigin takes serving endpoints as ready after an invalid edit", () => {
  const down = { ready: false, serving: false, terminating: true };
  const endpoints = [{ ...down, serving: true }, down].map((each) => makeEndpoint("10.2.0.1", each));
  for (const edit of [{ v: 2 }, ...["3", "83", "38", 33].map((conditions) => ({ v: 1, conditions }))]) {
    const { origin, problem } = readOrigin(JSON.stringify(edit), endpoints);
    assert.deepEqual(origin, { conditions: [READY, down] });
    assert.match(problem!, edit.v === 1 ? /must be 2 digits.*count as ready/ : /with v=1/);
  }
});

test("isSameOrigin ignores only the form of the JSON", () => {
  const texts = ['{"conditions": "3", "v": 1}', '{"v":1}', "{", undefined];
  assert.deepEqual(
    texts.map((text) => isSameOrigin(text, planOf("a p idle1"))),
    [true, false, false, false],
  );
  assert.deepEqual(
    texts.map((text) => isSameOrigin(text, planOf("a p ready1"))),
    [false, false, false, true],
  );
});
