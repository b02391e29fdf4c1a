import { PathCheck } from "../../src/checks/path-check.ts";
import { type Outcome, TIMEOUT_MS } from "../../src/checks/path-protocol.ts";
import type { MemberRecord, MemberView, PeerState } from "../../src/model/member.ts";
import type { ClusterId } from "../../src/model/names.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import type { PathEvidence, PathState, PathView, StoredPath } from "../../src/model/path.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { Packer } from "../../src/resolve/table/compact-endpoints.ts";
import { Table } from "../../src/resolve/table/table.ts";
import { CART, makeEndpoint, makeState, resolve, type Setting, WEST } from "../resolve/builders.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

export const DAEMONS = ["10.2.0.1", "10.2.0.2"];
export const PODS = ["10.2.1.1", "10.2.1.2", "10.2.1.3", "10.2.1.4"];

interface WorldOptions {
  readonly stored?: StoredPath;
  readonly pods?: readonly string[];
  readonly movesTraffic?: boolean;
}

/** A PathCheck whose network is a model: no packet is sent. */
export class World implements Disposable {
  readonly clock = new VirtualClock();
  readonly check: PathCheck;
  readonly states: PathState[] = [];
  /** Each change of the evidence about any cluster. */
  readonly evidence: (PathEvidence | undefined)[] = [];
  readonly attempts: {
    readonly kind: "proof" | "daemon" | "endpoint";
    readonly host: string;
    readonly isOk: boolean;
  }[] = [];
  stored: StoredPath;
  isDropped: (host: string) => boolean = () => false;
  #table = Table.empty;

  constructor({ stored = "unknown", pods = PODS, movesTraffic = true }: WorldOptions = {}) {
    this.stored = stored;
    this.check = new PathCheck({
      client: {
        checkDaemon: (_cluster, address) => this.#connect("proof", address),
        connect: (_cluster, address) => this.#connect(address.port === 7301 ? "daemon" : "endpoint", address),
      },
      clock: this.clock,
      network: "vpc",
      families: ["IPv4"],
      table: () => this.#table,
      movesTraffic,
      storedPathTo: () => this.stored,
      onChanged: (_cluster, { state, evidence }) => {
        if (state !== this.states.at(-1)) this.states.push(state);
        if (evidence !== this.evidence.at(-1)) this.evidence.push(evidence);
      },
    });
    this.setWest("connected");
    this.import([exportOf(WEST, pods)]);
  }

  get west(): PathView {
    return this.check.viewOf(WEST);
  }

  setWest(verdict: PeerState, daemons = DAEMONS): void {
    this.check.membersChanged([
      memberOf(WEST, verdict, { checkAddresses: daemons.map((host) => `${host}:7301`) }),
    ]);
  }

  import(states: readonly ServiceExportState[], setting?: Setting): void {
    this.#table = this.#table.with(new Map([[CART, new Packer().pack(resolve(states, setting))]]));
  }

  run(seconds: number): Promise<void> {
    return this.clock.advance(seconds * 1_000);
  }

  get acceptedByEndpoints(): readonly string[] {
    return this.attempts.flatMap(({ kind, host, isOk }) => (kind === "endpoint" && isOk ? host : []));
  }

  [Symbol.dispose](): void {
    this.check[Symbol.dispose]();
  }

  async #connect(kind: World["attempts"][number]["kind"], { host }: HostPort): Promise<Outcome> {
    const isOk = !this.isDropped(host);
    this.attempts.push({ kind, host, isOk });
    await this.clock.sleep(isOk ? 0 : TIMEOUT_MS);
    return isOk ? { kind: "responded" } : { kind: "failed", error: "connection timed out" };
  }
}

export function exportOf(cluster: ClusterId, pods: readonly string[]): ServiceExportState {
  return makeState(
    cluster,
    {},
    pods.map((address) => makeEndpoint(address)),
  );
}

export function memberOf(cluster: ClusterId, verdict: PeerState, record: Partial<MemberRecord>): MemberView {
  const location = { region: "", zone: "", network: "" };
  const counts = { lagMs: 0, services: 0, endpoints: 0, records: 0, refusals: new Map() };
  const common = { cluster, addresses: [] };
  const rest = { instanceUid: "uid", state: "alive", drainSeconds: 0, softwareVersion: "" } as const;
  return {
    ...common,
    ...counts,
    self: false,
    verdict,
    sinceMs: 0,
    cause: "",
    record: { ...common, ...location, ...rest, ...record },
  };
}

export const isDaemon = (host: string): boolean => DAEMONS.includes(host);
