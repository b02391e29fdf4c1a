import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parseRedacted, redactText } from "../../../src/cli/inspect/redact.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

test("gather requests no Secret, stays in its folder, and saves the log of a replica that does not answer", async () => {
  await using cluster = await fakeCluster({ leader: undefined, follower: {} });
  await expectCommand(
    `gather --context ../east --dir ${cluster.folder}/report`,
    1,
    /leader\/status.json: .*pod not found/,
    /the history of follower is not saved/,
  );
  assert.doesNotMatch(cluster.calls(), /secret/i);
  assert.equal(
    readFileSync(`${cluster.folder}/report/%2E.%2Feast/replicas/leader/daemon.log`, "utf8"),
    "sent Bearer REDACTED \\u001b[2J\n",
  );
});

test("redactText removes private keys, tokens and passwords", () => {
  const key = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" });
  assert.equal(redactText(`a ${key}b`), "a REDACTED\nb");
  for (const text of [
    "https://me:swordfish@otlp.example",
    "api-key: swordfish",
    '{"token":"swordfish"}',
    "eyJa.b.swordfish",
  ])
    assert.doesNotMatch(redactText(text), /swordfish/);
});

test("parseRedacted removes environment values and the annotations of other tools", () => {
  const object = (value: string) => ({
    annotations: { copy: value, "causeway.dev/import": "shop/cart" },
    env: [{ name: "HEADERS", value }],
  });
  assert.deepEqual(parseRedacted(JSON.stringify(object("swordfish"))), object("REDACTED"));
});
