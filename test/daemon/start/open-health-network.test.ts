import assert from "node:assert/strict";
import { test } from "node:test";
import type { Config } from "../../../src/config/config.ts";
import { whyForbidden } from "../../../src/daemon/start/open-health-network.ts";
import type { ImportGrants } from "../../../src/trust/import-grants.ts";
import { WEST } from "../../resolve/builders.ts";

test("whyForbidden allows only loopback addresses to a daemon with a kubeconfig, as in the demo", () => {
  const grants = {} as ImportGrants; // Outside a pod, no grant can allow an address.
  const config = { kubernetes: { kubeconfig: "kubeconfig", context: "east" } } as Config;
  for (const host of ["127.0.0.1", "::1"])
    assert.equal(whyForbidden({ config, grants }, WEST, host), undefined);
  for (const host of ["10.20.0.7", "fd00:20::7", "::ffff:10.20.0.7", "127.example.com", "localhost", ""])
    assert.notEqual(whyForbidden({ config, grants }, WEST, host), undefined, host);
});
