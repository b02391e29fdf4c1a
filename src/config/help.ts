import { DAEMON_COMMAND } from "./command-names.ts";
import { NAMED_SETTINGS, type NamedSetting } from "./config.ts";

export function helpText(): string {
  return [
    "Causeway: cross-cluster service discovery for Kubernetes. Runs the daemon of one cluster.",
    "",
    `Usage: ${DAEMON_COMMAND} [--config FILE] [--KEY VALUE …]`,
    "",
    "  --config FILE             YAML file with the settings below (variable CAUSEWAY_CONFIG)",
    "  --check-config            check the settings and all files that they name, then exit with 0 (valid) or 2",
    "  --check-config=settings   check only the settings, for example in CI, where the files do not exist",
    "  --version                 print the version",
    "  --help                    print this text",
    "",
    "Flags take precedence over environment variables, and these over the file. An empty value means unset.",
    "Separate the items of a list by commas, or repeat its flag. In the file, put IPv6 addresses in quotes.",
    "",
    ...NAMED_SETTINGS.flatMap(describe),
  ].join("\n");
}

function describe(setting: NamedSetting): readonly string[] {
  const { key, flag, variable, asText, help, form, shownDefault } = setting;
  const names = asText ? `--${flag}, ${variable}` : "only in the file";
  return [key, `    ${names}`, `    ${help}`, `    ${form}; default ${shownDefault}`, ""];
}
