/** The clusters are fakes, so nothing dials the addresses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { expectCommand } from "../common/expect-command.ts";
import { twoClusters } from "../failed-reads/two-clusters.ts";

const CHECK = "check --context=east --only=daemon";
const INTERNAL = { "service.beta.kubernetes.io/azure-load-balancer-internal": "true" };

for (const name of ["causeway-gossip", "causeway-outside"])
  test(`check names a public address of ${name}, and warns only if the Service requests an internal one`, async (t) => {
    const cluster = await twoClusters(t);
    const serve = (ip: string, annotations: object) =>
      cluster.answer(`/services/${name}`, {
        metadata: { name, annotations },
        spec: { type: "LoadBalancer" },
        status: { loadBalancer: { ingress: [{ ip }] } },
      });
    const finding = `PublicLoadBalancer: Service ${name} has the public address 8.8.8.8`;
    serve("8.8.8.8", {});
    await expectCommand(CHECK, 0, new RegExp(`- ${finding}$`, "m"));
    serve("8.8.8.8", INTERNAL);
    await expectCommand(CHECK, 1, new RegExp(`! ${finding}, although`), /next: .* docs install-options/);
    serve("10.0.0.1", {});
    assert.doesNotMatch(await expectCommand(CHECK, 0), /public/i);
  });
