import assert from "node:assert/strict";
import { test } from "node:test";
import { withTranslatedDaemons } from "../../../src/daemon/pipeline/translations.ts";
import { Translations } from "../../../src/model/network/translation.ts";
import { member } from "../../http/facts.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { Fixture, memberOf } from "../resolver/resolver-fixture.ts";

test("withTranslatedDaemons lets the health check reach the daemons of a translated member, whatever its network", () => {
  const entries = [
    { from: "10.42.0.0/16", to: "10.101.0.0/16" },
    { from: "fd00:42::/64", to: "fd00:101::/64" },
  ];
  const translations = new Translations(new Map([["west", entries]]), []);
  const seen = (cluster: string) => {
    const view = member(cluster);
    const record = {
      ...view.record!,
      network: "other",
      checkAddresses: ["10.42.0.5:7301", "[fd00:42::5]:7301"],
    };
    const { network, checkAddresses } = withTranslatedDaemons({ ...view, record }, translations).record!;
    return [network, checkAddresses];
  };
  assert.deepEqual(seen("west"), ["", ["10.101.0.5:7301", "[fd00:101::5]:7301"]]);
  assert.deepEqual(seen("north"), ["other", ["10.42.0.5:7301", "[fd00:42::5]:7301"]]);
});

test("clients keep the load balancer of another network for an export that the translation does not cover", async () => {
  const balancer = {
    kind: "LoadBalancer",
    addresses: [{ family: "IPv4", address: "192.0.2.7" }],
    ports: [HTTP],
  } as const;
  const used = async (pods: readonly string[], { network = "far", hasBalancer = true } = {}) => {
    const fixture = new Fixture();
    fixture.grants.translations = new Translations(
      new Map([[WEST, [{ from: "10.42.0.0/16", to: "10.101.0.0/16" }]]]),
      [],
    );
    const endpoints = pods.map((address) => makeEndpoint(address));
    fixture.states.set(CART, [
      makeState(WEST, hasBalancer ? { externalAddresses: balancer } : {}, endpoints),
    ]);
    const members = [EAST, WEST].map((id) => ({
      ...memberOf(id, "connected", 0),
      record: { ...member(id).record!, network: id === EAST ? "near" : network },
    }));
    fixture.resolver.membersChanged(members, false);
    await fixture.resolver.settled();
    return fixture.cart?.clusters[0]?.endpoints.map(({ endpoint }) => endpoint.address);
  };
  for (const pods of [["192.168.0.5"], ["10.42.0.5", "192.168.0.5"]])
    assert.deepEqual(await used(pods), ["192.0.2.7"]);
  for (const pods of [["10.42.0.5"], ["10.42.0.5", "fd00:42::5"]]) assert.deepEqual(await used(pods), pods);
  for (const options of [{ network: "near" }, { hasBalancer: false }])
    assert.deepEqual(await used(["192.168.0.5"], options), ["192.168.0.5"]);
});
