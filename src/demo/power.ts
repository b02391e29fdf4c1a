import { existsSync, type FSWatcher, mkdirSync, rmSync, watch, writeFileSync } from "node:fs";
import type { DaemonProcess } from "./daemon-process.ts";

/** Lets a user stop a cluster by deleting its file. Until the file is back, its daemons are paused and its pods do not answer. */
export class Power implements Disposable {
  readonly #folder: string;
  readonly #daemons: ReadonlyMap<string, readonly DaemonProcess[]>;
  readonly #off = new Set<string>();
  readonly #watcher: FSWatcher;

  /** @param daemons by cluster id */
  constructor(folder: string, daemons: ReadonlyMap<string, readonly DaemonProcess[]>) {
    this.#folder = folder;
    this.#daemons = daemons;
    mkdirSync(folder, { recursive: true });
    for (const id of daemons.keys()) writeFileSync(`${folder}/${id}`, "");
    this.#watcher = watch(folder, () => this.#signalDaemons());
  }

  isOn(cluster: string): boolean {
    return existsSync(`${this.#folder}/${cluster}`);
  }

  set(cluster: string, isOn: boolean): void {
    const file = `${this.#folder}/${cluster}`;
    if (isOn) writeFileSync(file, "");
    else rmSync(file, { force: true });
    this.#signalDaemons();
  }

  [Symbol.dispose](): void {
    this.#watcher.close();
  }

  /** Signals only the clusters whose file has changed, because a user may have paused another daemon with `kill`. */
  #signalDaemons(): void {
    for (const [id, daemons] of this.#daemons) {
      const isOff = !this.isOn(id);
      if (isOff === this.#off.has(id)) continue;
      if (isOff) this.#off.add(id);
      else this.#off.delete(id);
      for (const daemon of daemons) daemon.kill(isOff ? "SIGSTOP" : "SIGCONT");
    }
  }
}
