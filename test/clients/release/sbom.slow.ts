/** Real scanners read the SBOM. They have no network and no advisories here, so the tests check the fields by which they match. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lockedNode } from "../../../deploy/release/node-binary.ts";
import { runTool } from "../../../deploy/release/project.ts";
import { FILES } from "../../../deploy/release/release-files.ts";
import { installFromConda } from "../../cluster/programs/conda.ts";
import { emptyFolder } from "./installed.ts";
import { buildRelease } from "./local-release.ts";
import { TOOL_VERSIONS } from "./tool-versions.ts";

const sbom = `${await buildRelease()}/${FILES.sbom}`;

async function scan(tool: "syft" | "trivy", ...args: string[]): Promise<unknown> {
  const program = `${await installFromConda(tool, TOOL_VERSIONS[tool])}/${tool}`;
  const environment = ["env", `HOME=${emptyFolder()}`, "SYFT_CHECK_FOR_APP_UPDATE=false"];
  return JSON.parse(await runTool("unshare", ["--net", ...environment, program, ...args]));
}

test("Syft, the reader of Grype, finds Debian, the source of libc6, and the CPE of Node.js", async () => {
  const { distro, artifacts } = (await scan("syft", "convert", sbom, "--output=syft-json")) as {
    distro: { id: string; versionID: string };
    artifacts: { name: string; purl: string; cpes: { cpe: string }[] }[];
  };
  const find = (name: string) => artifacts.find((each) => each.name === name);
  assert.match(`${distro.id} ${distro.versionID}`, /^debian \d+$/);
  assert.match(find("libc6")?.purl ?? "", new RegExp(`&distro=debian-${distro.versionID}&upstream=glibc$`));
  assert.equal(
    find("node")?.cpes[0]?.cpe,
    `cpe:2.3:a:nodejs:node.js:${lockedNode("linux-x64").version}:*:*:*:*:*:*:*`,
  );
});

test("Trivy finds Debian, and the source of each system package", async () => {
  const offline = ["--scanners=license", "--offline-scan", "--skip-version-check", "--disable-telemetry"];
  const { Metadata, Results } = (await scan(
    "trivy",
    "sbom",
    ...offline,
    "--format=json",
    "--list-all-pkgs",
    sbom,
  )) as {
    Metadata: { OS?: { Family: string } };
    Results: { Class: string; Packages?: { Name: string; SrcName: string }[] }[];
  };
  assert.equal(Metadata.OS?.Family, "debian");
  const packages = Results.find((each) => each.Class === "os-pkgs")?.Packages ?? [];
  const sourceOf = (name: string) => packages.find(({ Name }) => Name === name)?.SrcName;
  assert.equal(sourceOf("libc6"), "glibc");
  assert.match(sourceOf("libstdc++6") ?? "", /^gcc-\d+$/);
});
