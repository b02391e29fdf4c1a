import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { type Attachment, attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { reportAttachment } from "../../../src/resolve/report/report-attachment.ts";
import { CART, EAST } from "../../resolve/builders.ts";
import { ReturningService } from "./return-fixture.ts";

const REQUEST = { kind: "valid", import: CART } as const;

function attach(cart: ImportedService, service: ServiceName, ownEndpoints?: readonly Endpoint[]): Attachment {
  const { ports, ipFamilies } = cart;
  return attachImport(
    { service, request: REQUEST, ports, ipFamilies, trafficDistribution: undefined, ownEndpoints },
    cart,
    EAST,
  );
}

test("no drain is advised for the own pods of an attached Service that a policy orders", async () => {
  const service = await new ReturningService().start();
  await service.play("", "r");
  const cart = service.cart!;
  const pods = cart.clusters.find(({ own }) => own)!.endpoints.map(({ endpoint }) => endpoint);
  const { problems } = reportAttachment(CART, REQUEST, cart, attach(cart, CART, pods));
  assert.deepEqual(
    problems.map(({ reason }) => reason),
    ["ReturnToFewPods"],
  );
  assert.match(problems[0]!.message, /load, add pods, or scale to zero/);
  assert.match(service.condition, /add pods\. Unless they belong to an attached Service, .* drain east/);
});

test("for a Service that is attached under another name, the advised drain names the export", async () => {
  const service = await new ReturningService().start();
  await service.play("", "r");
  const { view } = attach(service.cart!, parseServiceName("shop/basket"));
  assert.match(explain(view!).warnings!.join(), /causeway drain east --service shop\/cart/);
});
