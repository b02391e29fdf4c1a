import { execFile } from "node:child_process";
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Demo } from "../../src/demo/demo.ts";
import { KUBERC_IN_SHELL } from "../support/kuberc.ts";
import { LESS_CPU } from "../support/less-cpu.ts";

/** Runs the commands of a document as a reader would paste them. */

const PROJECT = fileURLToPath(new URL("../..", import.meta.url));
const FIRST_PORT = /\b(53|58|63|73|83)0([123])\b/g;
const PORT_KINDS = { 53: "dns", 58: "client", 63: "api", 73: "gossip", 83: "http" } as const;
const RUN_TIMEOUT_MS = 120_000;

/**
 * Returns the commands in the `sh` blocks of one part of a Markdown page.
 * @param heading first line of the part, such as `## Try it`
 */
export function commandsOf(markdown: string, heading: string): string {
  return allCommandsOf(partOf(markdown, heading));
}

/** Returns the part of a Markdown page from this heading to the next `##` heading. */
export function partOf(markdown: string, heading: string): string {
  const part = markdown.split(/^(?=## )/m).find((each) => each.startsWith(`${heading}\n`));
  if (part === undefined) throw new Error(`There is no ${heading}`);
  return part;
}

/** Returns the section with this `##` title as a page of its own: each heading loses one `#`. */
export function sectionAsPage(markdown: string, title: string): string {
  return partOf(markdown, `## ${title}`).replaceAll(/^#(?=#+ )/gm, "");
}

/** Returns the commands in all `sh` blocks of a Markdown text. */
export function allCommandsOf(markdown: string): string {
  const blocks = [...markdown.matchAll(/^( *)```sh\n([\s\S]*?)^ *```$/gm)];
  return blocks
    .map(([, indent = "", text = ""]) => text.replaceAll(new RegExp(`^${indent}`, "gm"), ""))
    .join("");
}

/** Returns the texts of all `yaml` blocks of a Markdown text. */
export function allYamlOf(markdown: string): readonly string[] {
  return blocksOf(markdown, "yaml");
}

/** Returns the texts of all blocks of a Markdown text that are marked with this language. */
export function blocksOf(markdown: string, language: string): readonly string[] {
  const blocks = markdown.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, "gm"));
  return Array.from(blocks, ([, text = ""]) => text);
}

/** Replaces the ports in the document with those of a demo. */
export function adaptTo(demo: Demo, commands: string): string {
  const find = (number: number) => demo.clusters[number - 1];
  return commands.replaceAll(FIRST_PORT, (port, kind: keyof typeof PORT_KINDS, number: string) =>
    String(find(Number(number))?.ports[PORT_KINDS[kind]] ?? port),
  );
}

/**
 * Runs commands with `sh` until one fails. A `dig` that prints nothing is repeated for a while before it fails.
 * @param folder working directory. It contains `deploy/` and the demo's `.causeway/`, as a clone does
 */
export async function runInShell(folder: string, kubectl: string, commands: string): Promise<string> {
  const bin = `${folder}/bin`;
  mkdirSync(bin, { recursive: true });
  try {
    symlinkSync(`${PROJECT}/deploy`, `${folder}/deploy`);
  } catch {
    // An earlier call has created it.
  }
  writeFileSync(
    `${bin}/dig`,
    `#!/bin/sh
for attempt in $(seq 100); do
  answer=$(PATH="$REAL_PATH" dig "$@") && [ -n "$answer" ] && { echo "$answer"; exit 0; }
  sleep 0.2
done
echo "no answer: dig $*" >&2
exit 1
`,
  );
  chmodSync(`${bin}/dig`, 0o755);
  const { PATH = "" } = process.env;
  const real = kubectl.includes("/") ? `${kubectl.slice(0, kubectl.lastIndexOf("/"))}:${PATH}` : PATH;
  const env = { ...LESS_CPU, ...KUBERC_IN_SHELL, HOME: folder, REAL_PATH: real, PATH: `${bin}:${real}` };
  return new Promise((resolve, reject) => {
    const options = { cwd: folder, env, timeout: RUN_TIMEOUT_MS };
    execFile("sh", ["-euxc", commands], options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message.split("\n")[0]}\n${stdout}${stderr}`));
    });
  });
}
