import { readFileSync } from "node:fs";
import { commandsOf, sectionAsPage } from "../documents.ts";

/**
 * Returns the text of a page, such as `guide/install`.
 * @param section title of a `##` heading. Only that section is returned, as a page of its own
 */
export function readManual(page: string, section?: string): string {
  const text = readFileSync(new URL(`../../../deploy/manual/${page}.md`, import.meta.url), "utf8");
  return section === undefined ? text : sectionAsPage(text, section);
}

/** Returns the commands of a page `topics/manifests` that install east and west, and join them. */
export function plainSteps(page: string): string {
  const steps = (page.match(/^## \d\. .*/gm) ?? []).map((heading) => commandsOf(page, heading));
  const forEast = steps.slice(0, -1).join("");
  return [forEast, forEast.replace("CLUSTER=east", "CLUSTER=west"), steps.at(-1)].join("");
}

/** Returns the commands of the manual that install east and west with plain manifests, join them, and export a service. */
export function plainInstallation(): string {
  return (
    plainSteps(readManual("topics/manifests")) + commandsOf(readManual("guide/services"), "## An example")
  );
}
