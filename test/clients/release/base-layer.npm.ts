import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { canRunNodeAgent, DEBIAN_STATUS, offersSafeNft } from "../../../deploy/release/base-layer.ts";
import { runTool } from "../../../deploy/release/project.ts";
import { findBaseLayer } from "../../cluster/harness/images.ts";

const isPossible =
  process.getuid?.() === 0 &&
  /VERSION_CODENAME=bookworm/.test(await runTool("cat", ["/etc/os-release"]).catch(() => ""));
const skip = !isPossible && "needs root on Debian 12";

test("the image runs nft 1.0.6 and conntrack, and has the licence of each package", { skip }, async () => {
  const root = await findBaseLayer();
  const versionOf = (program: string) =>
    runTool("unshare", ["--net", `--root=${root}`, `/usr/local/bin/${program}`, "--version"]);
  assert.ok(canRunNodeAgent(root));
  assert.match(await versionOf("nft"), /^nftables v1\.0\.6 /);
  assert.match(await versionOf("conntrack"), /^conntrack v/);
  for (const name of readdirSync(`${root}/${DEBIAN_STATUS}`))
    assert.ok(existsSync(`${root}/usr/share/doc/${name}/copyright`), name);
  assert.ok(existsSync(`${root}/usr/share/common-licenses/GPL-2`));
});

test("offersSafeNft accepts only a revision of 1.0.6", () => {
  const isSafe = (version: string) =>
    offersSafeNft(`nftables:\n  Installed: 1.0.6-2\n  Candidate: ${version}\n`);
  assert.deepEqual(["0.9.8-3.1", "1.0.6-2+deb12u2", "1.0.61-1", "1.1.3-1", "(none)"].filter(isSafe), [
    "1.0.6-2+deb12u2",
  ]);
});
