import { readFileSync, writeFileSync } from "node:fs";
import { extractRelease } from "../../../released/source.ts";
import type { TermProduct } from "./site.ts";

/** In version 0.3.0, the resolver uses the stored terms directly. */
const EXCHANGE = `export class TermExchange {
  constructor({ kubernetes: { terms } }) {
    this.inputOf = (service) => terms.inputOf(service);
    this.follow = (service, promotion) => terms.follow(service, promotion);
  }
  membersChanged() { return []; }
  [Symbol.dispose]() {}
}`;

/** Runs today's simulated daemon with the source of version 0.3.0, which it writes into a folder. */
export async function loadFirstTermRelease(folder: string): Promise<TermProduct> {
  extractRelease(folder, "b0b75b67", ["test"]);
  const simulation = `${folder}/test/sim/failover`;
  const daemon = readFileSync(`${import.meta.dirname}/daemon.ts`, "utf8");
  writeFileSync(
    `${simulation}/terms/daemon.ts`,
    daemon.replace("consenting, standbys }", "consenting, standbys = [] }"),
  );
  writeFileSync(`${folder}/src/daemon/pipeline/term-exchange.ts`, EXCHANGE);
  return {
    ...(await import(`${simulation}/outputs.ts`)),
    ...(await import(`${simulation}/terms/daemon.ts`)),
  };
}
