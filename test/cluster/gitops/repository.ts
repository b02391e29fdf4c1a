import { readFileSync } from "node:fs";
import { commandsOf } from "../../clients/documents.ts";
import { REGISTRY } from "../harness/images.ts";
import type { Shell } from "../install/user.ts";

/** A user's Git repository and its clone, in which the user follows a page of deploy/with. */
export class Repository {
  readonly #shell: Shell;
  readonly #page: string;
  readonly origin: string;
  readonly clone: string;
  /** The address at which the deployment tool reads the repository. */
  readonly url: string;

  constructor(shell: Shell, system: string, url?: string) {
    this.#shell = shell;
    this.#page = readFileSync(`deploy/with/${system}/README.md`, "utf8");
    this.origin = `${shell.folder}/origin.git`;
    this.clone = `${shell.folder}/clone`;
    this.url = url ?? `file://${this.origin}`;
  }

  async create(): Promise<void> {
    await this.#shell.run(`
      git config --global user.name test && git config --global user.email test@causeway.example
      git config --global init.defaultBranch main
      git init --bare origin.git && git clone origin.git clone`);
  }

  /** Runs commands in the clone, with the variables that the pages name. */
  run(commands: string): Promise<string> {
    return this.#shell.run(
      `DEPLOY=$PWD/deploy REGISTRY=${REGISTRY} GIT_URL=${this.url}\ncd clone\n${commands}`,
    );
  }

  async follow(heading: string): Promise<void> {
    await this.run(commandsOf(this.#page, `## ${heading}`));
  }

  async pushAfter(commands: string): Promise<void> {
    await this.run(`${commands}\ngit add --all && git commit -m Change && git push`);
  }
}
