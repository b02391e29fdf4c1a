/**
 * kubectl gives a resource name without a group to the first API group that has it. Other projects have kinds such as ServiceExport
 * and Cluster too, so a command with such a name can change or delete the wrong object.
 */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { PROJECT } from "../../deploy/release/project.ts";

const FILES = ["README.md", "bench/README.md", "{src,deploy}/**/*.{ts,js,json,md,yaml,txt,tpl,sh}"];
/** Built-in groups come first in discovery, so their resources need no group. */
const BUILT_IN =
  /^(?:(?:pod|service|node|namespace|secret|configmap|deployment|daemonset|statefulset|endpointslice|lease|event|resourcequota|crd|job|(?:mutating|validating)webhookconfiguration)s?|networkpolic(?:y|ies)|deploy|pdb|all)(?:\.|$)/;
const VERB = "(?:get|describe|edit|patch|delete|annotate|label|wait|explain)";
const FLAG = String.raw`(?: +(?:(?:-n|--namespace|--context|--kubeconfig|--type|--patch-file|-p|-f|-l|-o) +\S+|-[^\s\x60]+))`;
/** A command as text, and as the arguments of a function that formats one. */
const COMMANDS = [
  new RegExp(
    String.raw`\bkubectl${FLAG}*(?: +\$\S+)* +${VERB}(?=(?<flags>${FLAG}*))\k<flags> +(?<names>[a-z][\w.,-]*)`,
    "g",
  ),
  new RegExp(
    String.raw`(?:[kK]ubectl|inDaemonNamespace|changeInstallation)\((?:[^()]|\([^()]*\))*?"${VERB}",\s*"(?<names>[a-z][\w.,-]*)`,
    "g",
  ),
];

function findResources(text: string): readonly string[] {
  return COMMANDS.flatMap((pattern) =>
    [...text.matchAll(pattern)].flatMap((match) => match.groups!.names!.split(",")),
  );
}

/** `kubectl explain` takes fields after the resource, as in `failoverpolicies.causeway.dev.spec`. */
function lacksGroup(resource: string): boolean {
  return !BUILT_IN.test(resource) && !/^\w+\.(?!spec|status)[\w-]+\.\w/.test(resource);
}

test("the search finds names without a group in pages and in source code", () => {
  const text = [
    "kubectl --context $c -n shop delete service,serviceexport cart",
    "`kubectl get -A fop`, `kubectl explain csm.spec.drain` and `kubectl get failoverpolicies.causeway.dev`",
    'session.suggestKubectl(\n  contextOf(here),\n  "patch",\n  "csm",\n  cluster)',
  ].join("\n");
  assert.deepEqual(findResources(text).filter(lacksGroup), ["serviceexport", "fop", "csm.spec.drain", "csm"]);
});

test("every kubectl command in a page, a manifest or a message names the API group of its custom resources", () => {
  const found = globSync(FILES, { cwd: PROJECT }).flatMap((path) =>
    findResources(readFileSync(PROJECT + path, "utf8")).map((resource) => ({ path, resource })),
  );
  assert.ok(found.length > 200, `only ${found.length} resources were found`);
  assert.deepEqual(
    found.filter(({ resource }) => lacksGroup(resource)),
    [],
  );
});
