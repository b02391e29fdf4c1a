import { statSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { type Config, NAMED_SETTINGS } from "../config/config.ts";
import { readConfig } from "../config/read-config.ts";
import { DaemonError } from "../model/errors.ts";
import { fields } from "../text/json.ts";

/** How the configuration file differs from the settings in use. */
export type ConfigChange =
  | { readonly kind: "changed"; readonly keys: readonly string[] }
  | { readonly kind: "invalid" };

/** Compares the configuration file with the settings that the daemon read at its start. */
export class ConfigWatch {
  readonly file: string;
  readonly #config: Config;
  readonly #argv: readonly string[];
  readonly #environment: NodeJS.ProcessEnv;
  #version: string | undefined;
  #change: ConfigChange | undefined;

  /** Flags and variables take precedence over the file, so a change of a setting that they replace is none. */
  constructor(file: string, config: Config, argv: readonly string[], environment: NodeJS.ProcessEnv) {
    this.file = file;
    this.#config = config;
    this.#argv = argv;
    this.#environment = environment;
    this.#version = versionOf(file);
  }

  /** Parses the file only if it was written since the last call. */
  findChange(): ConfigChange | undefined {
    const version = versionOf(this.file);
    if (version === undefined) return undefined;
    if (version !== this.#version) this.#change = this.#compare();
    this.#version = version;
    return this.#change;
  }

  #compare(): ConfigChange | undefined {
    try {
      const command = readConfig(this.#argv, this.#environment);
      if (command.kind !== "run") throw new Error("bug: the arguments no longer start the daemon");
      const keys = NAMED_SETTINGS.filter(
        ({ path }) => !isDeepStrictEqual(valueAt(command.config, path), valueAt(this.#config, path)),
      ).map(({ key }) => key);
      return keys.length === 0 ? undefined : { kind: "changed", keys };
    } catch (error) {
      if (error instanceof DaemonError) return { kind: "invalid" };
      throw error;
    }
  }
}

/** @returns undefined if there is no regular file: a pipe cannot be read a second time */
function versionOf(file: string): string | undefined {
  try {
    const stats = statSync(file, { bigint: true });
    return stats.isFile() ? `${stats.ino} ${stats.size} ${stats.mtimeNs}` : undefined;
  } catch {
    return undefined;
  }
}

function valueAt(config: Config, path: readonly string[]): unknown {
  return path.reduce<unknown>((parent, key) => fields(parent)[key], config);
}
