import assert from "node:assert/strict";
import { test } from "node:test";
import { withTranslatedDaemons } from "../../../src/daemon/pipeline/translations.ts";
import { Translations } from "../../../src/model/network/translation.ts";
import { member } from "../../http/facts.ts";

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
