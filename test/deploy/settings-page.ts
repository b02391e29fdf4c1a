/** `npm run generate:settings` runs this file, which writes the manual's page of settings. */
import { writeFileSync } from "node:fs";
import { NAMED_SETTINGS, type NamedSetting } from "../../src/config/config.ts";

export const SETTINGS_PAGE = new URL("../../deploy/manual/reference/settings.md", import.meta.url);

const INTRODUCTION = `# Settings

<!-- "npm run generate:settings" writes this page from src/config. -->

The daemon reads these keys from \`daemon.yaml\` in ConfigMap \`causeway\`, once at its start: see [Change an installation](../topics/install-options.md#change-an-installation).
A key such as \`gossip.heartbeatMs\` is also the flag \`--gossip-heartbeat-ms\` and the variable \`CAUSEWAY_GOSSIP_HEARTBEAT_MS\`. Flags take precedence over variables, and
variables take precedence over the file. \`causeway daemon --config FILE --check-config=settings\` checks a file, which may be up to 1 MiB in size.

In a clone, \`npm run daemon -- --config FILE\` starts one daemon. A small file looks like this:

\`\`\`yaml
clusterId: east
gossip:
  advertise: [gossip.east.example:7300]
tls:
  certificateFile: /etc/causeway/tls.crt
  keyFile: /etc/causeway/tls.key
  caFile: /etc/causeway/ca.crt
\`\`\`

A *listen address* is \`host:port\`, \`[v6]:port\`, or \`:port\` for every address. Ports are from 1 to 65535; a listen address may also have port 0.
A *range* is written like \`10.0.0.0/8\` or \`fd00::/8\`. Commas separate the values of a *list*. Numbers are integers, except for \`tracing.sample\`.

A key without a value means the default, and not an empty list. If you comment out the last of a grant's \`namespaces\`, write \`namespaces: []\`. The daemon's log, \`--check-config\` and \`install --config\` warn of such a key, of a key that is set twice, and of a text that YAML changes:

\`\`\`text
grants[0].namespaces has no value, so the default applies: write [] if it should be empty, or remove the key
\`\`\`
`;

/** Error messages spell out these forms for each setting. The page defines them once, in its introduction, and keys name their unit. */
const SHORT_FORMS: readonly (readonly [RegExp, string])[] = [
  [/^host:port with a port from 0 .* for every address/, "listen address"],
  [/^IPv4 address:port with a port from 0 .* for every address/, "listen address, without a host name"],
  [/ with a port from 1 to 65535/, ""],
  [/address ranges like [\d./]+( or [\da-f:/]+)?/, "ranges"],
  [/^(.*); several with commas$/, "list: $1"],
  [/^an integer from (\d+ to \d+)( \(.*\))?$/, "$1"],
  [/^one of /, ""],
];

/** These come first, and are not repeated in their sections. */
const COMMON_KEYS: ReadonlySet<string> = new Set([
  "clusterId",
  "region",
  "network",
  "grants",
  "gossip.advertise",
  "failover.default",
]);

function titleOf({ key, path }: NamedSetting): string {
  if (COMMON_KEYS.has(key)) return "What most installations need";
  return path.length === 1 ? "General" : `\`${path[0]}\``;
}

export function renderSettings(): string {
  const groups = Map.groupBy(NAMED_SETTINGS, titleOf);
  const sections = [...groups].map(
    ([title, settings]) =>
      `## ${title}\n\n| Key | Meaning | Values | Default |\n|---|---|---|---|\n${settings.map(renderRow).join("")}`,
  );
  return [INTRODUCTION, ...sections].join("\n");
}

function renderRow({ key, help, form, shownDefault, asText }: NamedSetting): string {
  const values = SHORT_FORMS.reduce((text, [long, short]) => text.replace(long, short), form);
  const cells = [help, asText ? values : `${values}; only in the file`, shownDefault];
  return `| \`${key}\` | ${cells.map((cell) => cell.replaceAll(/[\\|*<]/g, "\\$&")).join(" | ")} |\n`;
}

if (import.meta.main) writeFileSync(SETTINGS_PAGE, renderSettings());
