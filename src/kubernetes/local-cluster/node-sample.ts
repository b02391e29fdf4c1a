import type { Lister } from "../informer/lister.ts";
import type { NodeObject } from "../objects/types.ts";

/** Picks a few nodes. A node that it does not pick must have no effect on the result. */
type PickNodes = (nodes: readonly NodeObject[]) => readonly NodeObject[];

/**
 * A few nodes of the cluster. All nodes are read again only after a change of a picked one. That is rarer in a larger cluster, so
 * the average cost of a change is constant.
 */
export class NodeSample {
  readonly #all: Pick<Lister<NodeObject>, "values">;
  readonly #pick: PickNodes;
  /** Undefined after a picked node has changed, until the next use. */
  #picked: readonly NodeObject[] | undefined;

  constructor(all: Pick<Lister<NodeObject>, "values">, pick: PickNodes) {
    this.#all = all;
    this.#pick = pick;
  }

  get nodes(): readonly NodeObject[] {
    this.#picked ??= this.#pick([...this.#all.values()]);
    return this.#picked;
  }

  /** Must be called for each change that can affect the result. @returns whether the last result of {@link nodes} became outdated */
  change(name: string, next: NodeObject | undefined): boolean {
    if (this.#picked === undefined) return false;
    const isChanged = ({ meta }: NodeObject) => meta.name === name;
    if (this.#picked.some(isChanged)) this.#picked = undefined;
    else if (next !== undefined) this.#picked = this.#pick([...this.#picked, next]);
    return this.#picked?.some(isChanged) ?? true;
  }
}
