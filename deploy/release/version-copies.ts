import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT } from "./project.ts";

/** kubectl, Docker, Helm and Flux cannot read package.json, so these files have copies of the version. Each pattern matches a copy. */
const COPIES: Readonly<Record<string, RegExp>> = {
  "deploy/{*,components/*/*,with/*/*}.yaml": /(?<=\bREGISTRY\/causeway:)\S+/g,
  "deploy/Dockerfile": /(?<=image\.version=)\S+/g,
  "deploy/charts/*/Chart.yaml": /(?<=^(?:version|appVersion): )\S+/gm,
  "deploy/with/cluster-api/helm-chart-proxy.yaml": /(?<=^ {2}version: )\S+/gm,
  "deploy/with/flux/helm-releases.yaml": /(?<=\{tag: )[^}]+/g,
};

/** @returns the path of each file that names another version, and its text with this version */
export function findOutdatedFiles(version: string): ReadonlyMap<string, string> {
  const outdated = new Map<string, string>();
  for (const [files, copy] of Object.entries(COPIES)) {
    for (const file of globSync(join(PROJECT, files))) {
      const text = outdated.get(file) ?? readFileSync(file, "utf8");
      const updated = text.replaceAll(copy, version);
      if (updated !== text) outdated.set(file, updated);
    }
  }
  return outdated;
}
