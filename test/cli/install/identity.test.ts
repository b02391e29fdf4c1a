import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { stringify } from "yaml";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { readConfig } from "../../../src/config/read-config.ts";
import { ShellCommand } from "../../support/shell.ts";
import { expectCommand } from "../common/expect-command.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-identity-`);
after(() => folder.remove());
const FILE = `${folder.path}/east.yaml`;
const { certificatePem: trustBundle } = await createAuthority("east");
const MEMBER = {
  apiVersion: "causeway.dev/v1alpha1",
  kind: "ClusterSetMember",
  metadata: { name: "east" },
  spec: { trustBundle },
};

function inspect(text: string, code: number, message: RegExp): Promise<string> {
  writeFileSync(FILE, text);
  return expectCommand(`identity -f ${FILE}`, code, message);
}

test("identity -f shows the settings that the fingerprint does not cover", async (t) => {
  const east = new MemoryCluster(t);
  const next = ["Next, if the fingerprint is the expected one…", `kubectl apply -f ${FILE}`];
  writeFileSync(FILE, stringify(MEMBER).replaceAll("\n", "\r\n"));
  await east.expect(`identity -f ${FILE}`, 0, "east  SHA256:…", ...next);
  writeFileSync(
    FILE,
    JSON.stringify({ ...MEMBER, spec: { trustBundle: trustBundle.padEnd(16_384), pinned: true } }),
  );
  await east.expect(`identity -f ${FILE}`, 0, "east  SHA256:…", '… does not cover: {"pinned":true}', ...next);
  assert.partialDeepStrictEqual(await east.json(`identity -f ${FILE}`, ...next), {
    schema: "causeway.dev/cli/identity/v1",
    settings: { pinned: true },
  });
});

test("identity -f refuses a file in which kubectl could find something else", async () => {
  const text = stringify(MEMBER);
  await inspect("[]", 2, /must contain one ClusterSetMember\n/);
  await inspect(`${text}---\n${text}`, 2, /^Identity file .* multiple documents/);
  await inspect("a: 1\na: 2", 2, /line 2: Map keys must be unique\n/);
  for (const lineBreak of ["\u0085", "\u2028"])
    await inspect(`#${lineBreak}a: 1\n${text}`, 2, /unusual line break/);
  await inspect(
    stringify({ ...MEMBER, apiVersion: "v1" }),
    2,
    /apiVersion, with the value causeway.dev\/v1alpha1: got "v1"/,
  );
});

test("identity -f ignores empty documents, and reads standard input", async () => {
  await inspect(`---\n${stringify(MEMBER)}---\n`, 0, /^east {2}SHA256:/);
  using command = new ShellCommand(`cat ${FILE} | src/cli/causeway identity -f -`);
  assert.equal(await command.ended(), 0, command.output);
  assert.match(command.output, /east {2}SHA256:/);
  assert.match(command.output, /kubectl apply -f FILE/);
});

test("identity -f names the key that is wrong or missing", async () => {
  await inspect(
    stringify({ ...MEMBER, metadata: { name: "East" } }),
    2,
    /metadata\.name, with a cluster id.*got "East"/,
  );
  await inspect(
    stringify({ ...MEMBER, kind: undefined }),
    2,
    /must have kind.*ClusterSetMember: it is missing/,
  );
  await inspect(stringify({ ...MEMBER, spec: {} }), 2, /spec\.trustBundle.*PEM: it is missing/);
  await inspect(stringify({ ...MEMBER, status: {} }), 2, /the key "status"/);
});

test("identity -f names a Markdown fence or a no-break space, and its line", async () => {
  const text = stringify(MEMBER);
  await inspect(`\`\`\`yaml\n${text}\`\`\`\n`, 2, /line 1: .* Markdown/);
  for (const [from, to, line] of [
    ["kind: ", "kind:\u00A0", 2],
    ["  name:", "\u00A0\u00A0name:", 4],
  ] as const)
    await inspect(text.replace(from, to), 2, new RegExp(`line ${line}: it has a no-break space`));
  await inspect(`# From\u00A0east\n${text}`, 0, /^east {2}SHA256:/);
});

test("identity -f and the daemon refuse input past their limits before they parse it", async () => {
  await inspect(
    stringify({ ...MEMBER, spec: { trustBundle: trustBundle.repeat(40) } }),
    2,
    /the limit is 16 KiB/,
  );
  await inspect("a: [".repeat(300_000), 2, /larger than 128 KiB/);
  assert.throws(() => readConfig(["--config", FILE], {}), /larger than 1024 KiB/);
  await expectCommand("identity -f /dev/zero", 2, /larger than 128 KiB/);
  assert.throws(() => readConfig(["--config", "/dev/zero"], {}), /larger than 1024 KiB/);
});

test("the daemon reports only the first of thousands of unknown keys", () => {
  writeFileSync(FILE, Array.from({ length: 5_000 }, (_, at) => `key${at}: 1\n`).join(""));
  assert.throws(
    () => readConfig(["--config", FILE], {}),
    ({ message }: Error) => message.split("\n").length < 100,
  );
});
