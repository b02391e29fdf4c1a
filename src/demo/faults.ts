import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { NAMESPACES, NODES } from "../embedded-kubernetes/api/kinds/resources.ts";
import type { Storage } from "../embedded-kubernetes/api/storage.ts";
import { ZONE_LABEL } from "../embedded-kubernetes/controllers/nodes.ts";
import { messageOf } from "../model/errors.ts";
import { FAULT_ANNOTATION, FAULT_STATE_ANNOTATION, NO_FAULT } from "./cli-annotations.ts";
import { credentialFiles } from "./credentials.ts";
import type { DaemonProcess } from "./daemon-process.ts";
import type { Power } from "./power.ts";
import { annotateNamespace, DAEMON_NAMESPACE } from "./seed.ts";

export interface FaultTarget {
  readonly id: string;
  readonly storage: Storage;
  readonly daemons: readonly DaemonProcess[];
}

/** Injects the faults that `causeway game-day` requests with an annotation, one at a time. */
export class Faults implements AsyncDisposable {
  readonly #targets: readonly FaultTarget[];
  readonly #power: Power;
  readonly #folder: string;
  readonly #subscriptions = new DisposableStack();
  #undo = new DisposableStack();
  #queue = Promise.resolve();

  constructor(targets: readonly FaultTarget[], power: Power, folder: string) {
    this.#targets = targets;
    this.#power = power;
    this.#folder = folder;
    for (const { storage } of targets) this.#watch(storage);
  }

  /** Ends the current fault, so that a saved state does not contain it. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#subscriptions.dispose();
    await this.#queue;
    this.#undo.dispose();
  }

  #watch(storage: Storage): void {
    annotateNamespace(storage, { [FAULT_ANNOTATION]: NO_FAULT, [FAULT_STATE_ANNOTATION]: NO_FAULT });
    let last = NO_FAULT;
    const subscription = storage.subscribe(NAMESPACES, ({ object: { metadata } }) => {
      const { [FAULT_ANNOTATION]: request = NO_FAULT, [FAULT_STATE_ANNOTATION]: state } =
        metadata.annotations ?? {};
      if (metadata.name !== DAEMON_NAMESPACE || (request === last && state !== "")) return;
      last = request;
      this.#queue = this.#queue.then(async () => {
        const result = await this.#replace(request).then(() => request, messageOf);
        annotateNamespace(storage, { [FAULT_STATE_ANNOTATION]: result });
      });
    });
    this.#subscriptions.use(subscription);
  }

  async #replace(request: string): Promise<void> {
    const previous = this.#undo;
    this.#undo = new DisposableStack();
    previous.dispose();
    const [kind, name = "", peer = ""] = request.split(" ");
    if (kind === "zone") this.#failZone(name);
    else if (kind === "cluster") this.#cutPower(this.#find(name));
    else if (kind === "link") this.#cutLink(this.#find(name), this.#find(peer));
    else if (kind === "certificate") await this.#expireCertificate(this.#find(name));
    else if (kind !== NO_FAULT)
      throw new Error(`The fault must be zone, cluster, link, certificate or ${NO_FAULT}`);
  }

  #find(cluster: string): FaultTarget {
    const target = this.#targets.find(({ id }) => id === cluster);
    if (target === undefined)
      throw new Error(`The cluster must be one of ${this.#targets.map(({ id }) => id).join(", ")}`);
    return target;
  }

  #failZone(zone: string): void {
    const setReady = (status: "True" | "Unknown") => {
      for (const { storage } of this.#targets)
        for (const node of storage
          .list(NODES)
          .filter(({ metadata }) => metadata.labels?.[ZONE_LABEL] === zone))
          storage.updateStatus(NODES, {
            ...node,
            status: { ...node.status, conditions: [{ type: "Ready", status }] },
          });
    };
    this.#undo.defer(() => setReady("True"));
    setReady("Unknown");
  }

  #cutPower({ id }: FaultTarget): void {
    this.#undo.defer(() => this.#power.set(id, true));
    this.#power.set(id, false);
  }

  #cutLink(one: FaultTarget, other: FaultTarget): void {
    const file = [`${one.id}-${other.id}`, `${other.id}-${one.id}`]
      .map((name) => `${this.#folder}/links/${name}`)
      .find(existsSync);
    if (file === undefined) throw new Error(`There is no link between ${one.id} and ${other.id}`);
    this.#undo.defer(() => writeFileSync(file, ""));
    rmSync(file);
  }

  /**
   * Installs an expired certificate and restarts the daemon, because a running daemon would keep its valid certificate. Ending
   * this fault needs no restart.
   */
  async #expireCertificate({ id, daemons }: FaultTarget): Promise<void> {
    const { certificate, key, expiredCertificate, expiredKey } = credentialFiles(`${this.#folder}/${id}`);
    if (!existsSync(expiredCertificate))
      throw new Error("The saved state has no expired certificate: start the demo without --keep-state");
    for (const [file, expired] of [
      [certificate, expiredCertificate],
      [key, expiredKey],
    ] as const) {
      this.#undo.adopt(readFileSync(file), (valid) => writeFileSync(file, valid));
      writeFileSync(file, readFileSync(expired));
    }
    await Promise.all(daemons.map((daemon) => daemon.replace()));
  }
}
