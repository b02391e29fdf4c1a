/** The YAML examples of the manual's page on gateways. */
import assert from "node:assert/strict";
import { allYamlOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";

function firstYamlOf(page: string, section: string): string {
  return allYamlOf(readManual(page, section))[0] ?? assert.fail(`${page} has no YAML under "${section}"`);
}

/** The Service `cart-all`, the FailoverPolicy and the HTTPRoute. */
export const RECIPE = firstYamlOf("topics/gateways", "The recipe");
/** The HTTPRoute that sends 10 % of the requests to `cart-west`. */
export const SPLIT = firstYamlOf("topics/gateways", "Split by weights");
export const WEST_SERVICE = firstYamlOf("reference/dns", "Services with a ClusterSet IP");
