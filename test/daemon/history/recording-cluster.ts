import { pino } from "pino";
import { HistoryRecorder } from "../../../src/daemon/history/history-recorder.ts";
import { entryLine } from "../../../src/history/history-text.ts";
import type { HistoryQuery } from "../../../src/history/report.ts";
import type { LeaseObject } from "../../../src/kubernetes/objects/types.ts";
import type { MemberRecord, PeerState } from "../../../src/model/member.ts";
import type { Endpoint, ServiceExportState, ServiceRecord } from "../../../src/model/record.ts";
import { findRecordedProblems, type RecordedFacts } from "../../../src/problems/find-problems.ts";
import type { Problem } from "../../../src/problems/problem.ts";
import type { Network } from "../../health/network.ts";
import { facts } from "../../http/facts.ts";
import { memberView } from "../../kubernetes/world.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { FailoverCluster, type PodPort } from "../../sim/failover/cluster.ts";
import { finish, SimulatedDaemon } from "../../sim/failover/daemon.ts";
import { logOf, memberRecord } from "../../sim/failover/gossip.ts";
import { seededRandom } from "../../sim/world/random.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

export const LEASES = "leases.coordination.k8s.io";
export const HISTORY_KEY = "causeway-system/causeway-history";

export interface Process {
  readonly daemon: SimulatedDaemon;
  readonly recorder: HistoryRecorder;
  readonly leaseAnnotations: Map<string, string>;
}

interface West {
  readonly verdict: PeerState;
  readonly isExported: boolean;
  readonly isReady: boolean;
  readonly isNodeDown?: true;
  readonly record: Partial<ServiceRecord>;
  /** Replaces its one pod. */
  readonly pods?: readonly Endpoint[] | undefined;
  /** Its exports of further services. */
  readonly others?: readonly ServiceExportState[];
  readonly member?: Partial<MemberRecord>;
}

/** The replicas of east, with the real pipeline and recorder on a virtual clock. East and west export `shop/cart`. */
export class RecordingCluster implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly cluster: FailoverCluster;
  readonly api: FailoverCluster["api"];
  /** The problems of the daemons themselves. */
  problems: readonly Problem[] = [];
  /** Replaces the facts of a healthy daemon, from which the real detectors find further problems. */
  facts: Partial<RecordedFacts> = {};
  /** Set it before a start to run the health check. */
  network: Network | undefined;
  /** The problems that only the leader has. */
  leaderProblems: readonly Problem[] = [];
  /** The log lines about services, as JSON. */
  readonly logged: string[] = [];
  readonly #processes = new Set<Process>();
  readonly #lease = { spec: { holderIdentity: 0 }, meta: { annotations: {} } };
  #leader: Process | undefined;
  readonly #west: West = { verdict: "connected", isExported: true, isReady: true, record: {} };

  constructor(ports: readonly PodPort[] = [{ ...HTTP, targetPort: 8080 }]) {
    this.cluster = new FailoverCluster(this.clock, ports);
    this.api = this.cluster.api;
    this.api.put("namespaces", { metadata: { name: "causeway-system" } });
    this.cluster.setMember(EAST, {});
    this.cluster.serve(CART, false);
    this.cluster.setPods(CART, [makeEndpoint("10.1.0.1")]);
  }

  get leader(): Process {
    return this.#leader!;
  }

  /** Starts a replica, which leads if there is no leader. */
  async start(): Promise<Process> {
    const {
      clock,
      cluster: { client },
    } = this;
    const leaseAnnotations = new Map<string, string>();
    const leader = (): Process | undefined => this.#leader;
    const replica = {
      namespace: "causeway-system",
      lease: this.#lease as unknown as LeaseObject,
      leaseAnnotations,
      get isLeader(): boolean {
        return leader()?.leaseAnnotations === leaseAnnotations;
      },
      get hasReliableLeader(): boolean {
        return leader() !== undefined && !this.isLeader;
      },
    };
    let recorder!: HistoryRecorder;
    const options = {
      member: memberRecord(EAST),
      client,
      clock,
      random: seededRandom("history"),
      isLeader: false,
      log: pino({}, { write: (line) => this.logged.push(line) }),
      ...(this.network && { network: this.network.options }),
    };
    const daemon = await SimulatedDaemon.start(options, ({ pipeline, kubernetes }) => {
      const parts = { self: EAST, client, clock, log: silentLog, pipeline, kubernetes, replica };
      const listProblems = () => [
        ...this.problems,
        ...(replica.isLeader ? this.leaderProblems : []),
        ...findRecordedProblems({ ...facts(), members: pipeline.members(), ...this.facts }),
      ];
      recorder = new HistoryRecorder({ ...parts, listProblems });
    });
    const process = { daemon, recorder, leaseAnnotations };
    this.#processes.add(process);
    this.setWest({});
    if (this.#leader === undefined) this.lead(process);
    await this.pass(10);
    return process;
  }

  lead(process: Process): void {
    this.#leader = process;
    this.#lease.spec.holderIdentity += 1;
    process.daemon.becomeLeader();
  }

  async stop(process: Process): Promise<void> {
    await finish(this.clock, process.daemon.pipeline.stop());
    await this.kill(process);
  }

  async kill(process: Process): Promise<void> {
    this.#renew();
    if (this.#leader === process) this.#leader = undefined;
    this.#processes.delete(process);
    await finish(this.clock, process.recorder[Symbol.asyncDispose]());
    await process.daemon[Symbol.asyncDispose]();
  }

  setWest(changes: Partial<West>): void {
    const {
      verdict,
      isExported,
      isReady,
      isNodeDown,
      record,
      pods,
      others = [],
      member,
    } = Object.assign(this.#west, changes);
    const state = makeState(
      WEST,
      record,
      pods ?? (isReady ? [{ ...makeEndpoint("10.2.0.1"), ...(isNodeDown && { isNodeDown }) }] : []),
    );
    const log = logOf({ ...memberRecord(WEST), ...member }, isExported ? [state, ...others] : others);
    for (const { daemon } of this.#processes) {
      if (verdict !== "unknown") daemon.gossip.receive(log);
      daemon.gossip.setMembers(
        [memberView(EAST), memberView(WEST, { verdict, sinceMs: this.clock.wall() })],
        false,
      );
    }
  }

  async pass(seconds: number): Promise<void> {
    for (const { daemon } of this.#processes) await daemon.settled();
    await this.clock.advance(seconds * 1_000);
    this.#renew();
  }

  /** The entries as text, without times. */
  async lines(query: HistoryQuery = {}, { recorder } = this.#leader!): Promise<readonly string[]> {
    const { entries } = await recorder.report(query);
    return entries.map((entry) => entryLine(entry).replaceAll(/20\d\d-\S+Z/g, "TIME"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const process of this.#processes) await this.kill(process);
    this.cluster.close();
  }

  #renew(): void {
    Object.assign(this.#lease.meta.annotations, Object.fromEntries(this.#leader?.leaseAnnotations ?? []));
  }
}
