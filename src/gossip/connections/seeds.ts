import type { DialProblem } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Context } from "../context/context.ts";
import { Dialer, type DialRules } from "../membership/dialer.ts";

export class Seed {
  readonly address: string;
  readonly dialer: Dialer<Seed>;
  /** The cluster that must answer at this address. Absent: any cluster may answer. */
  readonly expected?: ClusterId;
  /** The cluster that answered at this address. */
  cluster?: ClusterId;

  constructor(context: Context, rules: DialRules<Seed>, address: string, expected?: ClusterId) {
    this.address = address;
    if (expected !== undefined) this.expected = expected;
    this.dialer = new Dialer<Seed>(context, rules, this);
  }
}

/** `host:port` of each cluster, from its ClusterSetMember. */
export type MemberAddresses = ReadonlyMap<ClusterId, readonly string[]>;

/** An address from the configuration or a ClusterSetMember, as `/status` shows it. */
export interface SeedView {
  readonly address: string;
  readonly cluster?: ClusterId;
  readonly problem?: DialProblem;
}

/**
 * Dials the seeds: the addresses from the configuration and from ClusterSetMembers. After a cluster has answered at a seed, the
 * dialer of that peer takes over the address.
 */
export class Seeds {
  readonly #context: Context;
  readonly #rules: DialRules<Seed>;
  #seeds: readonly Seed[];

  constructor(context: Context, rules: DialRules<Seed>, addresses: readonly string[]) {
    this.#context = context;
    this.#rules = rules;
    this.#seeds = [...new Set(addresses)].map((address) => new Seed(context, rules, address));
  }

  setMemberAddresses(members: MemberAddresses): void {
    const isWanted = ({ address, expected }: Seed) =>
      expected === undefined || members.get(expected)?.includes(address) === true;
    for (const seed of this.#seeds) if (!isWanted(seed)) seed.dialer.stop();
    const kept = this.#seeds.filter(isWanted);
    const added = [...members].flatMap(([cluster, addresses]) =>
      addresses
        .filter((address) => !kept.some((seed) => seed.expected === cluster && seed.address === address))
        .map((address) => new Seed(this.#context, this.#rules, address, cluster)),
    );
    this.#seeds = [...kept, ...added];
    for (const { address, dialer } of added) dialer.setAddresses([address]);
  }

  get views(): readonly SeedView[] {
    return this.#seeds.map(({ address, cluster, dialer: { problem } }) => ({
      address,
      ...(cluster !== undefined && { cluster }),
      ...(cluster === undefined && problem !== undefined && { problem }),
    }));
  }

  start(): void {
    for (const { address, dialer } of this.#seeds) dialer.setAddresses([address]);
  }

  /** The addresses at which the cluster answered. */
  addressesOf(cluster: ClusterId): readonly string[] {
    return this.#seeds.filter((seed) => seed.cluster === cluster).map(({ address }) => address);
  }

  /** Forgets which cluster answered at an address, so that another one may answer. */
  forgetClusterAt(address: string): void {
    for (const seed of this.#seeds) if (seed.address === address) delete seed.cluster;
    this.update();
  }

  /** Forgets which addresses lead to the cluster, because another cluster may answer there now. */
  forget(cluster: ClusterId): void {
    for (const address of this.addressesOf(cluster)) this.forgetClusterAt(address);
  }

  update(): void {
    for (const { dialer } of this.#seeds) dialer.update();
  }

  /** Resets the back-off after this process was paused. Dials that failed during the pause say nothing about the peers. */
  resetAfterPause(): void {
    for (const { dialer } of this.#seeds) dialer.reset();
  }

  stop(): void {
    for (const { dialer } of this.#seeds) dialer.stop();
  }
}
