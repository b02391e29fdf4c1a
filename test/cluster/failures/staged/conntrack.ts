import { run } from "../../commands.ts";
import type { NodeFacts } from "../../harness/facts.ts";

/** An entry of a node's connection tracking. */
export interface TrackedConnection {
  readonly source: string;
  readonly sourcePort: number;
  /** The address to which the client connected. */
  readonly destination: string;
  /** The address to which kube-proxy's rules sent the first packet. All later packets follow it. */
  readonly endpoint: string;
  /** Such as `SYN_SENT`. */
  readonly state: string;
  /** The entry began between these two times. The kernel prints its age in whole seconds. */
  readonly beganAfterMs: number;
  readonly existedAtMs: number;
  /** The entry ends before this time, unless a packet renews it. */
  readonly expiresAtMs: number;
}

const ENTRY = /(\d+) ([A-Z_\d]+) src=(\S+) dst=(\S+) sport=(\d+) .*?src=(\S+) .*delta-time=(\d+)/g;

/** Makes the kernel record the age of new entries. The setting applies only to the node's network namespace. */
export async function recordAges({ namespace }: NodeFacts): Promise<void> {
  await run("ip", ["netns", "exec", namespace, "sysctl", "-w", "net.netfilter.nf_conntrack_timestamp=1"]);
}

/** Reads the entries of the connections that have not ended in order. */
export async function readConntrack({ namespace }: NodeFacts): Promise<readonly TrackedConnection[]> {
  const startMs = Date.now();
  const text = await run("ip", ["netns", "exec", namespace, "sed", "/TIME_WAIT/d", "/proc/net/nf_conntrack"]);
  const nowMs = Date.now();
  return [...text.matchAll(ENTRY)].map(
    ([, remainingSeconds, state, source, destination, sourcePort, endpoint, ageSeconds]) => ({
      source: source!,
      sourcePort: Number(sourcePort),
      destination: destination!,
      endpoint: endpoint!,
      state: state!,
      beganAfterMs: startMs - (Number(ageSeconds) + 1) * 1_000,
      existedAtMs: nowMs - Number(ageSeconds) * 1_000,
      expiresAtMs: nowMs + (Number(remainingSeconds) + 1) * 1_000,
    }),
  );
}
