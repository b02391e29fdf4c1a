import assert from "node:assert/strict";
import { test } from "node:test";
import { withProblemFields } from "../../../src/cli/common/released-daemons.ts";
import type { StatusDocument } from "../../../src/http/status/status-text.ts";

function fieldsOf(version: string, code: string, object: string, message = ""): object {
  const status = { self: { version }, problems: [{ code, object, message }] } as unknown as StatusDocument;
  const {
    code: _code,
    object: _object,
    message: _message,
    ...fields
  } = withProblemFields(status).problems[0]!;
  return fields;
}

test("withProblemFields reads the fields of a problem from the texts of a released daemon", () => {
  const frozen =
    "Connections may fail, because the policy has onIsolation: Freeze: west has been unreachable";
  assert.deepEqual(fieldsOf("0.3.0", "LastResort", "shop/cart", frozen), {
    service: "shop/cart",
    effect: "frozen",
  });
  assert.deepEqual(fieldsOf("0.3.0", "NotAttached", "Service shop/cart"), { service: "shop/cart" });
  assert.deepEqual(fieldsOf("0.1.0", "Invalid", "FailoverPolicy shop/near"), { policy: "shop/near" });
  assert.deepEqual(
    fieldsOf("0.2.0", "PeerSilent", "west", "Unreachable. Last attempt: 10.0.0.1:7300: refused"),
    { brief: "Unreachable" },
  );
  assert.deepEqual(fieldsOf("0.4.0", "LastResort", "shop/cart", frozen), {});
});

test("withProblemFields replaces the advice of 0.6.0 to promote, which lacks its precaution", () => {
  const [code, service] = ["NothingReady", "pay/db"];
  const message = `No endpoint. To fail over, make the copy in east writable, and run "causeway promote pay/db --to east" with its context`;
  const imports = [{ service, primary: "west", readyStandbys: ["east"] }];
  const status = { self: { version: "0.6.0" }, imports, problems: [{ code, service, message }] };
  assert.deepEqual(withProblemFields(status as unknown as StatusDocument).problems, [
    { code, service, message: "No endpoint", failedPrimary: { cluster: "west", standbys: ["east"] } },
  ]);
});
