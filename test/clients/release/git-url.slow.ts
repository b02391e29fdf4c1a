import { before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { PROJECT, runTool } from "../../../deploy/release/project.ts";
import { whyNoNamespaces } from "../../support/own-network.ts";
import { emptyFolder, expectWorkingDemo, NPM_INSTALL } from "./installed.ts";

const folder = emptyFolder();
const causeway = `${folder}/node_modules/.bin/causeway`;

// npm installs the last commit, not the working tree.
before(() =>
  runTool(
    "npm",
    [
      ...NPM_INSTALL,
      "--prefix=.",
      "--allow-git=root",
      "--ignore-scripts=false",
      `git+${pathToFileURL(PROJECT).href}.git`,
    ],
    folder,
  ),
);

test("the package from a Git URL runs the demo, and leaves no process behind", () =>
  expectWorkingDemo(folder, causeway, "demo"));

test("the demo and its daemons run without /proc", { skip: whyNoNamespaces() }, () => {
  const script = 'mount -t tmpfs none /proc && exec "$0" "$@"';
  return expectWorkingDemo(
    folder,
    "unshare",
    "--map-root-user",
    "--mount",
    "sh",
    "-c",
    script,
    causeway,
    "demo",
  );
});
