import { StoredRecoveries } from "../../src/daemon/pipeline/stored-recoveries.ts";
import { memberStatus } from "../../src/kubernetes/clusterset-member/member-status.ts";
import type { ClusterSetMemberObject } from "../../src/kubernetes/objects/types.ts";
import type { PeerState } from "../../src/model/member.ts";
import { EAST, NORTH, WEST } from "../resolve/builders.ts";
import { memberOf } from "./resolver/resolver-fixture.ts";
import { ReturningService } from "./resolver/return-fixture.ts";

/** A {@link ReturningService} that stores its holds and sizes, and continues from stored ones. */
export class Replica extends ReturningService {
  readonly #stored: StoredRecoveries;
  isLeader = true;
  receive: (member: ClusterSetMemberObject) => void = () => {};

  constructor(members: readonly ClusterSetMemberObject[] = []) {
    super();
    this.#stored = new StoredRecoveries(
      {
        values: () => members.values(),
        onChange: (handler) => {
          this.receive = (member) => handler(member.meta.name, member, undefined);
        },
      },
      this,
      this.resolver,
    );
  }

  /** The ClusterSetMembers as this replica writes them. */
  store(): readonly ClusterSetMemberObject[] {
    this.#stored.refresh();
    return [EAST, WEST, NORTH].map((name) => {
      const status = memberStatus(this.#stored.addTo(memberOf(name, "connected", 0)), {}, this.clock.wall());
      return JSON.parse(JSON.stringify({ meta: { name }, status })) as ClusterSetMemberObject;
    });
  }

  /** Starts another process with the same exports and policy. */
  async restart(members = this.store(), west: PeerState = "connected"): Promise<Replica> {
    const next = new Replica(members);
    next.clock.jump(this.clock.wall() - next.clock.wall());
    Object.assign(next, { balanced: this.balanced, isOutside: this.isOutside, drained: this.drained });
    next.policies = structuredClone(this.policies);
    await next.setPods(...this.pods);
    await next.members(west, 0);
    return next;
  }
}
