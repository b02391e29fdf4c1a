import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Effect, GossipEvent, Instant } from "../../../src/gossip/context/effects.ts";
import type { GossipLimits } from "../../../src/gossip/context/limits.ts";
import { Core } from "../../../src/gossip/core.ts";
import type { CoreOptions } from "../../../src/gossip/wiring.ts";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import type { Version } from "../../../src/model/record.ts";
import type { HashTree } from "../../../src/store/hash-tree.ts";
import { Store } from "../../../src/store/store.ts";
import type { Head, VerifiedHead } from "../../../src/wire/heads.ts";

/** The code that a simulated daemon runs: this version, an older one, or one with a bug. */
export interface Program {
  readonly Core: typeof Core;
  readonly Store: new (self: ClusterId) => WatchedStore;
}

/** A store that records which logs have changed since the last call. */
export interface WatchedStore extends Store {
  takeTouched(): Iterable<ClusterId>;
  /** Heads that were signed since the last call, in order. One step can sign several. */
  takeSigned(): readonly Head[];
}

export const THIS_PROGRAM: Program = { Core, Store: watched(Store) };

/** @param folder folder that contains a complete copy of `src` */
export async function loadProgram(folder: string): Promise<Program> {
  const load = (file: string): Promise<unknown> => import(pathToFileURL(join(folder, file)).href);
  const core = (await load("gossip/core.ts")) as { Core: typeof Core };
  const store = (await load("store/store.ts")) as { Store: typeof Store };
  return { Core: withFormerNames(core.Core), Store: watched(store.Store) };
}

/** The names that limits had in released versions. */
const FORMER_LIMITS = {
  hasFastDetection: "hasHostChecks",
  suspicionTimeoutMs: "holdMs",
  suspicionTimeoutMinMs: "holdMinMs",
  violationsMax: "offences",
  violationWindowMs: "offenceWindowMs",
  banMs: "shutOutMs",
  banMaxMs: "shutOutMaxMs",
  replicas: "siblings",
  replicaConnectMs: "siblingFirstMs",
  replicaSyncMs: "siblingSyncMs",
  meshFetchDelayMs: "meshPatienceMs",
  overlayFetchDelayMs: "overlayPatienceMs",
  idConflictsMax: "jumpsMax",
  idConflictWindowMs: "jumpWindowMs",
  wakeDelayMaxMs: "lateMs",
  searchMs: "seekMs",
  pendingBytes: "repairBytes",
  treeSyncIdleMs: "repairIdleMs",
} as const satisfies Partial<Record<keyof GossipLimits, string>>;

/** Translates between the names of options, methods and effects in an older core and those of today. */
function withFormerNames(Base: typeof Core): typeof Core {
  return class extends Base {
    constructor(options: CoreOptions, at: Instant) {
      const { limits } = options;
      const former = Object.entries(FORMER_LIMITS).map(([name, was]) => [
        was,
        limits[name as keyof GossipLimits],
      ]);
      const formerOptions = {
        siblings: options.replicaAddresses,
        isSequencer: options.isLeader,
        remembered: options.restoredMembers,
      };
      super({ ...options, ...formerOptions, limits: { ...limits, ...Object.fromEntries(former) } }, at);
    }

    override replicas(): ReturnType<Core["replicas"]> {
      return (this as { siblings?: Core["replicas"] }).siblings?.() ?? super.replicas();
    }

    override handle(event: GossipEvent, at: Instant): readonly Effect[] {
      return super
        .handle(event, at)
        .map((effect) =>
          (effect.kind as string) === "verdict" ? ({ ...effect, kind: "peerState" } as Effect) : effect,
        );
    }
  };
}

function watched(Base: typeof Store): Program["Store"] {
  return class extends Base {
    touched = new Set<ClusterId>();
    signed: Head[] = [];

    takeTouched(): Iterable<ClusterId> {
      const { touched } = this;
      if (touched.size > 0) this.touched = new Set();
      return touched;
    }

    takeSigned(): readonly Head[] {
      const { signed } = this;
      if (signed.length > 0) this.signed = [];
      return signed;
    }

    override flushOwn(version: Version, headOf: (tree: HashTree) => VerifiedHead): readonly ServiceName[] {
      const services = super.flushOwn(version, headOf);
      this.noteSigned();
      return services;
    }

    override renewOwn(head: VerifiedHead): void {
      super.renewOwn(head);
      this.noteSigned();
    }

    noteSigned(): void {
      this.touched.add(this.self);
      this.signed.push(this.logOf(this.self)!.head.head);
    }

    override accept(...accepted: Parameters<Store["accept"]>): boolean {
      this.touched.add(accepted[0]);
      return super.accept(...accepted);
    }
  };
}
