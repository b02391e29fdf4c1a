import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import type { ImportedService } from "../../../../src/model/imported-service.ts";
import type { TermClaim } from "../../../../src/model/term.ts";
import { fields, items, text } from "../../../../src/text/json.ts";
import { HTTP, makeEndpoint, makeState, WEST } from "../../../resolve/builders.ts";
import type { SimulatedPlane } from "../judge/data-planes.ts";
import { CART, EAST, Scene, SETTLE_MS } from "../scene.ts";
import { SlowApi } from "./slow-api.ts";

export const WEST_POD = "10.2.0.1";

/** `east` prefers its four pods of `cart`, and has a slow API server. `west` has the older export, so it can rename and promote. */
export class SlowScene extends Scene {
  readonly api = new SlowApi(this.clock);
  #portName = HTTP.name;
  #claim: TermClaim | undefined;
  #generation = 0;

  constructor(seed: string, dataPlane?: SimulatedPlane) {
    super(seed, [{ ...HTTP, targetPort: 8080 }], { dataPlane });
    this.client = this.api.wrap(this.client);
  }

  async begin(): Promise<void> {
    this.cluster.serve(CART, false);
    this.cluster.setRules(CART, DEFAULT_RULES);
    this.replacePods();
    this.#exportWest();
    await this.start();
    await this.passTime(SETTLE_MS);
  }

  get imported(): ImportedService {
    return this.daemon!.table.get(CART)!;
  }

  get isPromoted(): boolean {
    return this.#claim !== undefined && !this.#claim.isCleared;
  }

  /** The addresses to which kube-proxy sends connections, by the name that the port has in the derived Service now. */
  get reached(): readonly string[] {
    const [port] = items(fields(this.cluster.derivedOf(CART)?.spec).ports);
    return this.cluster.reached(CART, text(fields(port).name));
  }

  get localPods(): readonly string[] {
    return this.cluster.podsOf(CART).map(({ address }) => address);
  }

  replacePods(length = 4): void {
    const prefix = `10.1.${this.#generation++}`;
    this.setOwnPods(
      CART,
      Array.from({ length }, (_, at) => makeEndpoint(`${prefix}.${at + 1}`, { node: `node-${at}` })),
    );
  }

  setDrained(isDrained: boolean): void {
    this.cluster.setMember(EAST, isDrained ? { drain: {} } : {});
  }

  /** Promotes `west`, or clears the promotion. */
  setPromoted(isPromoted: boolean): void {
    this.#claim = { term: (this.#claim?.term ?? 0) + 1, ...(!isPromoted && { isCleared: true }) };
    this.#exportWest();
  }

  renamePort(name: string): void {
    this.#portName = name;
    this.#exportWest();
  }

  #exportWest(): void {
    const port = { ...HTTP, name: this.#portName };
    const terms = this.#claim && { claim: this.#claim, followed: { ...this.#claim, cluster: WEST } };
    const pod = makeEndpoint(WEST_POD, { ports: [{ ...port, port: 8080 }] });
    this.setExport(makeState(WEST, { ports: [port], exportedAtMs: 1, ...terms }, [pod]));
  }
}
