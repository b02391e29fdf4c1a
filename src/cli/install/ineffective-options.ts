/** Finds the options of `install` that have no effect because of their values or the objects in the cluster. */
import { NAMED_SETTINGS } from "../../config/config.ts";
import type { Service } from "../../setup/object-types.ts";
import { items } from "../../text/json.ts";
import { DAEMON_CONTAINER } from "../common/replicas.ts";
import { noEffectLine } from "../common/text.ts";
import { findObject, type Installation } from "./installation.ts";
import type { Settings } from "./settings-file.ts";

/** The options that write a setting of the daemon, by its key. */
const OPTIONS_BY_SETTING: ReadonlyMap<string, string> = new Map([
  ["clusterset", "clusterset"],
  ["region", "region"],
  ["network", "network"],
  ["gossip.advertise", "advertise"],
  ["dns.reverseRanges", "reverse-ranges"],
  ["nodeAgent.namespace", "node-agent"],
]);

/**
 * @param values all options of the command
 * @param settings those of `--config`
 * @param gossip Service causeway-gossip as it will be applied
 */
export function ineffectiveOptionLines(
  values: Readonly<Record<string, unknown>>,
  settings: Settings | undefined,
  gossip: Service,
  found: Installation,
): readonly string[] {
  const { type } = gossip.spec;
  const needLoadBalancer = ["internal", "public"].filter((flag) => values[flag] && type !== "LoadBalancer");
  const ranges = items(values["reverse-ranges"]);
  const hasUnusedNone = ranges.includes("none") && ranges.some((range) => range !== "none");
  return [
    ...(hasUnusedNone ? [noEffectLine("reverse-ranges none", "beside other ranges")] : []),
    ...needLoadBalancer.map((flag) =>
      noEffectLine(flag, `while Service causeway-gossip has the type ${type}`),
    ),
    ...listOverrides(found).flatMap(({ key, by }) => {
      const when = `while the daemon's pods have ${by}, which overrides the ConfigMap`;
      const option = OPTIONS_BY_SETTING.get(key);
      if (option !== undefined && values[option] !== undefined) return noEffectLine(option, when);
      return settings?.has(key) ? noEffectLine("config", `on ${key} ${when}`) : [];
    }),
  ];
}

/** Lists the settings that the user has set in the Deployment. `install` keeps these changes. */
function listOverrides(found: Installation): readonly { readonly key: string; readonly by: string }[] {
  const containers = findObject(found, "Deployment", "causeway")?.spec.template.spec.containers ?? [];
  const { args = [], env = [] } = containers.find(({ name }) => name === DAEMON_CONTAINER) ?? {};
  return NAMED_SETTINGS.flatMap(({ key, flag, variable }) => {
    if (args.some((arg) => arg.split("=", 1)[0] === `--${flag}`)) return { key, by: `the flag --${flag}` };
    return env.some(({ name }) => name === variable) ? { key, by: `the variable ${variable}` } : [];
  });
}
