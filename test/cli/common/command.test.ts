import assert from "node:assert/strict";
import { test } from "node:test";
import { parseService } from "../../../src/cli/common/flags.ts";
import { expectCommand } from "./expect-command.ts";
import { fakeCluster } from "./fake-cluster.ts";

test("wrong use has exit status 3 and a message, and sends no request", async () => {
  await using cluster = await fakeCluster({});
  const cases = {
    "status --verbose": /Option --verbose is unknown/,
    "status -o xml": /--output must be one of/,
    "status --context a --contexts b": /cannot be combined/,
    "status --contexts ,": /at least one name/,
    "status --timeout 0": /at least 1s/,
    "status --status-port 70000": /must be a port/,
    "status --daemon-namespace ../x": /name of a namespace/,
    explain: /Expected one service/,
    "explain a/b/c": /NAMESPACE\/NAME/,
    "status --all-contexts --context a": /cannot be combined/,
    whatif: /at least one cluster/,
    "game-day east --cluster west": /the one cluster/,
    "explain shop/cart -n bank": /not in --namespace bank/,
    "whatif --without rack:7": /Expected CLUSTER/,
    "check --only dns,disk": /got "disk"/,
    "verify --context east": /at least two/,
    "drain west --for soon": /--for must be a duration/,
    [`drain west --reason ${"ö".repeat(43)}`]: /at most 256 characters/,
    "status --wait=maybe": /must be true or false/,
    "status shop": /Unexpected argument/,
    "game-day --cluster east --faults ./missing": /executable file/,
  };
  for (const [line, message] of Object.entries(cases))
    assert.equal(await expectCommand(line, 3, message), "");
  assert.equal(cluster.calls(), "");
});

test("wrong use does not repeat a password", async () => {
  await using cluster = await fakeCluster({});
  const url = "redis://app:S3cret@cart.shop";
  for (const line of [
    "explain pgsql:host=db.shop;user=app;password=P@S3cret",
    "explain spring.datasource.password=P@S3cret",
    "explain jdbc:postgresql://[fd00::1]/orders?password=P@S3cret",
    "whatif cart.shop:6379,password=S3cret",
    ...["services", "export", "drain", "undrain"].map((name) => `${name} ${url}`),
  ])
    await expectCommand(
      line,
      line.startsWith("export") ? 2 : 3,
      /^(?!.*s3cret).*("cart.shop"|may contain a password)/is,
    );
  assert.equal(cluster.calls(), "");
});

test("parseService accepts the forms in which users know a service", () => {
  for (const text of [
    "shop/cart",
    "cart.shop",
    "Cart.Shop.svc.ClusterSet.Local",
    "cart.shop.svc.clusterset.local.",
  ])
    assert.equal(parseService(text, undefined), "shop/cart");
  assert.equal(parseService("cart", "shop"), "shop/cart");
});
