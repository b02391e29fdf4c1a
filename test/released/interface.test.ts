import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { NAMED_SETTINGS } from "../../src/config/config.ts";
import { causeway } from "../support/run-command.ts";
import { lastInterface, RELEASES, releasedNames, releasedObjects, typesByPath } from "./released.ts";

for (const release of RELEASES)
  test(`every setting of ${release} has its key, flag and variable`, () => {
    const today = new Map(NAMED_SETTINGS.map((setting) => [setting.key, setting]));
    for (const { key, flag, variable } of releasedNames(release).settings) {
      const setting = today.get(key);
      assert(setting !== undefined, key);
      if (flag === undefined) continue;
      assert(setting.asText, `${key} is still a flag`);
      assert.deepEqual({ flag: setting.flag, variable: setting.variable }, { flag, variable });
    }
  });

async function helpOf(command: string): Promise<string> {
  // The shell script starts these two.
  if (command === "demo" || command === "daemon")
    return execFileSync("src/cli/causeway", [command, "--help"], { encoding: "utf8" });
  return (await causeway(command, "--help")).stdout;
}

test("every command of the last release has its flags", async () => {
  for (const [name, flags] of Object.entries(lastInterface().commands)) {
    const help = await helpOf(name);
    for (const flag of flags) assert.match(help, new RegExp(`${flag}(?![\\w-])`), `${name} ${flag}`);
  }
});

test("the chart has every released value", () => {
  const values = readFileSync(new URL("../../deploy/charts/causeway/values.yaml", import.meta.url), "utf8");
  const today = typesByPath(parse(values));
  const released = RELEASES.flatMap((release) => releasedNames(release).chartValues ?? []);
  assert.deepEqual(
    released.filter((path) => !today.has(path)),
    [],
  );
});

interface Schema {
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly required?: readonly string[];
}

interface Definition {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly versions: readonly {
      readonly name: string;
      readonly served: boolean;
      readonly schema: { readonly openAPIV3Schema: Schema };
    }[];
  };
}

/** Compares two versions of a schema, and returns each reason why an object that was valid before can be invalid now. */
function lostIn(before: Schema, now: Schema | undefined, path: string): readonly string[] {
  if (now === undefined) return [`${path} is gone`];
  const lost: string[] = [];
  if (before.type !== now.type) lost.push(`${path} was of type ${before.type}, and is ${now.type}`);
  for (const value of now.enum ? (before.enum ?? []) : [])
    if (!now.enum?.includes(value)) lost.push(`${path} cannot be ${String(value)}`);
  for (const name of now.required ?? [])
    if (!before.required?.includes(name)) lost.push(`${path}.${name} is required`);
  for (const [name, schema] of Object.entries(before.properties ?? {}))
    lost.push(...lostIn(schema, now.properties?.[name], `${path}.${name}`));
  if (before.items) lost.push(...lostIn(before.items, now.items, `${path}[]`));
  return lost;
}

for (const release of RELEASES)
  for (const definition of releasedObjects(
    release,
    "east",
    "customresourcedefinitions.apiextensions.k8s.io",
  )) {
    const { metadata, spec } = definition as unknown as Definition;
    test(`the CRD ${metadata.name} has all versions and fields of ${release}`, () => {
      const [plural, ...group] = metadata.name.split(".");
      const file = new URL(`../../deploy/crds/${group.join(".")}_${plural}.yaml`, import.meta.url);
      const today = parse(readFileSync(file, "utf8")) as Definition;
      for (const version of spec.versions.filter(({ served }) => served)) {
        const now = today.spec.versions.find(({ name, served }) => served && name === version.name);
        assert(now !== undefined, version.name);
        const lost = lostIn(version.schema.openAPIV3Schema, now.schema.openAPIV3Schema, version.name);
        assert.deepEqual(lost, []);
      }
    });
  }
