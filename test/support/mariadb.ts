import { run } from "../cluster/commands.ts";
import { log } from "../cluster/log.ts";
import { unpackDebian, variablesFor } from "../cluster/programs/debian.ts";

/** The counter `Connections` includes those that the server makes internally at its start. */
const INTERNAL_CONNECTIONS = 2;

/** The command line and the counters of a MariaDB server without data, from Debian's unpacked packages. */
export class MariaDb {
  readonly #folder: string;
  readonly #variables: readonly string[];
  #ownConnections = 0;

  private constructor(root: string, folder: string) {
    this.#variables = variablesFor(root);
    this.#folder = folder;
  }

  /** @param folder an empty folder for the server's files */
  static async download(folder: string): Promise<MariaDb> {
    return new MariaDb(
      await unpackDebian("mariadb", ["mariadb-server-core", "mariadb-client-core"], log),
      folder,
    );
  }

  /** The command that runs the server. It asks for no password. */
  command(host: string, port: number): readonly [string, ...string[]] {
    return [
      "env",
      ...this.#arguments("mariadbd"),
      `--datadir=${this.#folder}`,
      `--bind-address=${host}`,
      `--port=${port}`,
      "--user=root",
      "--skip-grant-tables",
      "--skip-name-resolve",
      "--skip-innodb",
      "--default-storage-engine=Aria",
    ];
  }

  /** The connections that the server has counted since its start, without those of these queries. */
  async connections(): Promise<{ accepted: number; aborted: number }> {
    const query = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Aborted_connects', 'Connections')";
    const output = await run("env", [...this.#arguments("mariadb"), "-Ne", query]);
    const [aborted, all] = output.match(/\d+/g)!.map(Number) as [number, number];
    this.#ownConnections += 1;
    return { accepted: all - this.#ownConnections - INTERNAL_CONNECTIONS, aborted };
  }

  #arguments(program: string): readonly string[] {
    return [...this.#variables, program, "--no-defaults", `--socket=${this.#folder}/socket`];
  }
}
