import assert from "node:assert/strict";
import { test } from "node:test";
import { choosePolicy } from "../../../src/cli/install/objects/admission-policy.ts";

const [NEW, UPGRADE, REQUESTED] = [
  { isNew: true, isRequested: false },
  { isNew: false, isRequested: false },
  { isNew: false, isRequested: true },
];

test("choosePolicy applies the policy to a new installation, on request, and where it exists", () => {
  for (const choice of [
    choosePolicy("absent", NEW),
    choosePolicy("absent", REQUESTED),
    choosePolicy("present", UPGRADE),
  ])
    assert.deepEqual(choice, { isApplied: true, lines: [] });
});

test("choosePolicy adds no policy in an upgrade, and names the flag", () => {
  const { isApplied, lines } = choosePolicy("absent", UPGRADE);
  assert.equal(isApplied, false);
  assert.match(lines.join(), /--admission-policy/);
});

test("choosePolicy installs without a policy that cannot be applied, unless it was requested", () => {
  for (const [state, reason] of [
    ["unsupported", /Kubernetes 1\.30/],
    ["forbidden", /you may not create/],
  ] as const) {
    assert.equal(choosePolicy(state, NEW).isApplied, false);
    assert.match(choosePolicy(state, NEW).lines.join(), reason);
    assert.throws(() => choosePolicy(state, REQUESTED), reason);
  }
});
