import type { MemberPolicy } from "../../model/member.ts";
import { byText, type ClusterId } from "../../model/names.ts";
import type { Context } from "../context/context.ts";
import type { Membership } from "../membership/membership.ts";
import type { TopologyPreset } from "../overlay/topology.ts";
import type { Session } from "../session/session.ts";

interface OtherTeamsParts {
  readonly self: { readonly cluster: ClusterId };
  readonly membership: Membership;
  readonly policyOf: (cluster: ClusterId) => MemberPolicy;
}

/**
 * The clusters that a centre relays to this team, and that this team has not joined. In a star, each team is joined only with the
 * centres, so it cannot verify the heads of the other teams, and that is no fault. In any other cluster, the list stays empty.
 */
export class OtherTeams {
  readonly #context: Context;
  readonly #parts: OtherTeamsParts;
  /** Empty if the settings are not those of a team. */
  readonly #centres: readonly ClusterId[];
  /** Each session has its own list, so that one centre cannot hide a cluster that another one relays. */
  readonly #bySession = new Map<Session, Set<ClusterId>>();

  constructor(context: Context, preset: TopologyPreset, parts: OtherTeamsParts) {
    this.#context = context;
    this.#parts = parts;
    const hubs = preset.kind === "auto" ? (preset.hubs ?? []) : [];
    this.#centres = hubs.includes(parts.self.cluster) ? [] : hubs;
  }

  /** Whether this cluster is a team: it has the topology `auto`, and its list of hubs names all other members, but not itself. */
  get isTeam(): boolean {
    if (this.#centres.length === 0) return false;
    return Iterator.from(this.#parts.membership.all).every(
      ({ cluster, isActive }) => !isActive || this.#centres.includes(cluster),
    );
  }

  /**
   * Records the origin of a relayed head whose certificate is not trusted, if it is another team.
   * @returns false if the head must be reported as a refusal
   */
  add(session: Session, origin: ClusterId): boolean {
    if (!this.#isOtherTeam(origin)) return false;
    const teams = this.#bySession.getOrInsertComputed(session, () => new Set());
    if (teams.size < this.#context.limits.members) teams.add(origin);
    return teams.has(origin);
  }

  /** Whether this session has already relayed a head of the team, so that another request would be useless. */
  has(session: Session, origin: ClusterId): boolean {
    return this.#bySession.get(session)?.has(origin) === true && this.#isOtherTeam(origin);
  }

  relayedOn(sessions: readonly Session[]): readonly ClusterId[] {
    const all = new Set(sessions.flatMap((session) => [...(this.#bySession.get(session) ?? [])]));
    return [...all].filter((cluster) => this.#isOtherTeam(cluster)).sort(byText);
  }

  /** Empties all lists. @returns their previous contents */
  take(): ReadonlyMap<Session, ReadonlySet<ClusterId>> {
    const before = new Map(this.#bySession);
    this.#bySession.clear();
    return before;
  }

  sessionEnded(session: Session): void {
    this.#bySession.delete(session);
  }

  /** A centre, a member, or a cluster whose CA a join has stored is meant to be trusted. Its refusal is a fault. */
  #isOtherTeam(cluster: ClusterId): boolean {
    const { self, membership, policyOf } = this.#parts;
    if (!this.isTeam || cluster === self.cluster || this.#centres.includes(cluster)) return false;
    return membership.get(cluster) === undefined && !policyOf(cluster).hasTrustBundle;
  }
}
