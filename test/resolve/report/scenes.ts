/** One service in three clusters, with faults, and everything that a daemon reports and writes about it. */
import type { HttpSources } from "../../../src/http/server.ts";
import type { AttachedService } from "../../../src/model/attached-service.ts";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { type ClusterId, nameOf, parseClusterId, type ServiceName } from "../../../src/model/names.ts";
import type { Endpoint, Port, ServiceRecord } from "../../../src/model/record.ts";
import { DERIVED_SERVICE_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { type Forecast, forecastOf } from "../../../src/resolve/forecast/forecast.ts";
import { LossPredictor } from "../../../src/resolve/forecast/loss-predictor.ts";
import { type AttachmentReport, attachedObject } from "../../../src/resolve/report/attachment-report.ts";
import { importedEndpointsCondition } from "../../../src/resolve/report/endpoints-condition.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { type Loss, locateLosses } from "../../../src/resolve/report/losses.ts";
import { type PolicyReport, reportPolicy } from "../../../src/resolve/report/policy/policy-status.ts";
import { reportAttachment } from "../../../src/resolve/report/report-attachment.ts";
import { type ResolveInput, resolveService } from "../../../src/resolve/resolve.ts";
import type { ClusterFacts } from "../../../src/resolve/selection/cluster-facts.ts";
import { facts, member } from "../../http/facts.ts";
import * as fc from "../../support/fast-check.ts";
import {
  CART,
  cutOff,
  EAST,
  HTTP,
  MINUTE_MS,
  makeEndpoint,
  makeFacts,
  makeInput,
  makeState,
  NORTH,
  presentOf,
  silentFor,
  WEST,
  wishes,
} from "../builders.ts";
import { following, promotionOf } from "../term-builders.ts";

export const CLUSTERS = [EAST, WEST, NORTH] as const;
const ADMIN: Port = { name: "admin", protocol: "TCP", port: 81 };

const STANDINGS = {
  ok: makeFacts,
  drained: (id) => makeFacts(id, { restriction: { kind: "draining", by: "itself", reason: "" } }),
  weightless: (id) => makeFacts(id, { weight: 0 }),
  lost: (id) => silentFor(id, MINUTE_MS),
  expired: (id) => silentFor(id, 60 * MINUTE_MS),
  brokenPath: (id) => makeFacts(id, { pathEvidence: "unresponsive" }),
} satisfies Record<string, (id: ClusterId) => ClusterFacts>;
export type Standing = keyof typeof STANDINGS;

const POLICIES = {
  local: {},
  westFirst: {
    mode: "activePassive",
    tiers: [WEST, EAST].map((cluster) => ({ kind: "clusters", clusters: [cluster] })),
  },
  unknownClusters: { reserve: { ...DEFAULT_RULES.reserve, clusters: [parseClusterId("south")] } },
  minReady: { minReady: 2 },
  freeze: { onIsolation: "freeze" },
  nearest: { dns: { headless: "nearest", srv: "equal" } },
} satisfies Record<string, Partial<FailoverRules>>;

const FINDINGS = {
  F: { cause: "refuses" },
  S: { cause: "silent" },
  H: { cause: "refuses", isRecovering: true },
} as const;

export interface Scene {
  /**
   * The pods of each exporting cluster, one letter for each: `R` is ready, `U` is unready, `T` terminates, `N` is on a dead node,
   * `F` refuses connections, `S` times out, `H` waits for the end of its hold, and `A` is ready but lacks the port `admin`.
   */
  readonly pods: Readonly<Partial<Record<"east" | "west" | "north", string | undefined>>>;
  /** Default: `ok`. A cluster never loses itself. */
  readonly standings?: Readonly<Partial<Record<"east" | "west" | "north", Standing>>>;
  readonly isHeadless?: boolean;
  readonly policy?: keyof typeof POLICIES | undefined;
  /** `primary`: west is promoted. `publishes` applies only to a headless service. */
  readonly feature?: "twoPorts" | "primary" | "nodeLocal" | "publishes" | undefined;
  /** A Service with the name of the import, which selects the local pods or none. */
  readonly attached?: "ownPods" | "noSelector" | undefined;
  readonly hasFailedWrite?: boolean;
}

const pods = fc.constantFrom("", "", ..."RR RR RR RR R UU RU RUUU T NN FF RF SS RS RSSS HH AA".split(" "));
const optionalPods = fc.option(pods, { nil: undefined, freq: 3 });
const standing = fc.oneof(
  fc.constant<Standing>("ok"),
  fc.constantFrom(...(Object.keys(STANDINGS) as Standing[])),
);

/** Scenes that are dense with faults. */
export const scenes: fc.Arbitrary<Scene> = fc.record({
  pods: fc.record({ east: optionalPods, west: pods, north: optionalPods }),
  standings: fc.record({ east: standing, west: standing, north: standing }),
  isHeadless: fc.constantFrom(false, false, true),
  policy: fc.constantFrom(
    undefined,
    undefined,
    "local",
    "local",
    "westFirst",
    "minReady",
    "freeze",
    "nearest",
  ),
  feature: fc.oneof(
    fc.constant(undefined),
    fc.constantFrom("twoPorts", "twoPorts", "primary", "nodeLocal", "publishes"),
  ),
  attached: fc.constantFrom(undefined, "ownPods", "ownPods", "noSelector"),
  hasFailedWrite: fc.nat(9).map((number) => number === 9),
});

/** The daemon of one cluster in a scene. */
export class SceneDaemon {
  readonly scene: Scene;
  readonly self: ClusterId;
  readonly imported: ImportedService;
  /** The endpoints of the attached Service, and its report. */
  readonly view: ImportedService | undefined;
  readonly attachment: AttachmentReport | undefined;
  readonly #service: ServiceName;
  readonly #input: ResolveInput;
  readonly #attached: AttachedService | undefined;

  constructor(scene: Scene, self = EAST, service = CART) {
    this.scene = scene;
    this.self = self;
    this.#service = service;
    this.#input = this.#makeInput();
    this.imported = resolveService(this.#input)!;
    if (scene.attached === undefined) return;
    this.#attached = {
      service,
      request: { kind: "valid", import: service },
      ports: this.#ports,
      ipFamilies: ["IPv4"],
      trafficDistribution: undefined,
      isHeadless: scene.isHeadless === true,
      ownEndpoints: scene.attached === "ownPods" ? (this.#endpointsIn(self) ?? []) : undefined,
    };
    const attachment = attachImport(this.#attached, this.imported, self);
    this.view = attachment.view;
    this.attachment = reportAttachment(service, this.#attached.request, this.imported, attachment);
  }

  /** The letter of the pod with this address, and its cluster. */
  podAt(address: string): { readonly cluster: ClusterId; readonly letter: string } {
    const [, clusterAt = 0, , podAt = 0] = address.split(".").map(Number);
    const cluster = CLUSTERS[clusterAt - 1]!;
    return { cluster, letter: this.#podsIn(cluster)![podAt - 1]! };
  }

  standingOf(cluster: ClusterId): Standing {
    const standing = this.scene.standings?.[cluster as "east"] ?? "ok";
    return cluster !== this.self || standing === "drained" || standing === "weightless" ? standing : "ok";
  }

  facts(): StatusFacts {
    const { imported, attachment, self } = this;
    const { service } = imported;
    const { factsOf } = this.#input;
    const healthy = facts();
    const accepted = this.policy()?.conditions[0];
    const warnings = accepted?.reason === "Accepted" ? [] : accepted && [{ ...accepted, policy: service }];
    return facts({
      self: { ...healthy.self, cluster: self, instanceUid: `uid-${self}` },
      members: CLUSTERS.map((id) => member(id, { self: id === self, verdict: factsOf(id).verdict })),
      restrictions: new Map(CLUSTERS.map((id) => [id, factsOf(id).restriction])),
      seeds: [],
      imports: [{ imported, ...(this.scene.hasFailedWrite && { refusal: REFUSAL }) }],
      attached: attachment ? [attachment] : [],
      clusterWarnings: (attachment?.problems ?? []).map((problem) => ({
        ...problem,
        object: attachedObject(service),
        service,
      })),
      policies: { ...healthy.policies, warnings: (warnings ?? []) as NonNullable<Warnings> },
    });
  }

  policy(): PolicyReport | undefined {
    const [policy] = this.#input.failover!.policies;
    const members = CLUSTERS.map((cluster) => ({ ...makeFacts(cluster), labels: {} }));
    return (
      policy && reportPolicy({ policy, problems: [], services: [this.imported], members, self: this.self })
    );
  }

  /** The ServiceImport, as a user with the role `view` reads it. */
  serviceImport(): object {
    const { service, type, ips } = this.imported;
    const { hasFailedWrite = false } = this.scene;
    const ready = hasFailedWrite
      ? { type: "Ready", status: "False", reason: "Pending", message: REFUSAL }
      : { type: "Ready", status: "True", reason: "Ready", message: "" };
    const [namespace, name] = service.split("/");
    return {
      metadata: { namespace, name, annotations: { [DERIVED_SERVICE_ANNOTATION]: "derived-1" } },
      spec: { type, ips },
      status: { conditions: [ready, importedEndpointsCondition(this.imported, hasFailedWrite)] },
    };
  }

  forecast(losses: readonly Loss[]): Omit<Forecast, "without"> {
    const present = presentOf(this.#input);
    const predictor = new LossPredictor(locateLosses(losses, present.members), false);
    const services = this.#attached ? [this.#attached] : [];
    const { consequence, attached } = predictor.predict(this.imported, services, present);
    return forecastOf(new Map([[this.#service, consequence]]), attached);
  }

  /** For `fakeCluster`. */
  sources(): Partial<HttpSources> {
    const { imported, attachment } = this;
    return {
      status: () => this.facts(),
      explain: (service) =>
        service === imported.service
          ? explain(imported, { attached: attachment ? [attachment] : [] })
          : undefined,
      known: () => ({ cluster: new Set(CLUSTERS), region: new Set(), zone: new Set() }),
      whatIf: async (losses) => this.forecast(losses),
    };
  }

  get #ports(): readonly Port[] {
    return this.scene.feature === "twoPorts" ? [HTTP, ADMIN] : [HTTP];
  }

  get #publishes(): boolean {
    return this.scene.feature === "publishes" && this.scene.isHeadless === true;
  }

  #podsIn(cluster: ClusterId): string | undefined {
    const letters = this.scene.pods[cluster as "east"];
    // The health check does not judge such pods.
    return this.#publishes ? letters?.replaceAll(/[FSH]/g, "R") : letters;
  }

  #endpointsIn(cluster: ClusterId): readonly Endpoint[] | undefined {
    return this.#podsIn(cluster)
      ?.split("")
      .map((letter, at) =>
        makeEndpoint(`10.${CLUSTERS.indexOf(cluster) + 1}.0.${at + 1}`, {
          ports: (letter === "A" ? [HTTP] : this.#ports).map((port) => ({ ...port, port: port.port + 8000 })),
          ...(letter === "U" && { ready: this.#publishes, serving: false }),
          ...(letter === "T" && { ready: this.#publishes, terminating: true }),
          ...(letter === "N" && { isNodeDown: true, node: "node-1" }),
          ...(this.scene.isHeadless && { hostname: `pod-${at}` }),
        }),
      );
  }

  #makeInput(): ResolveInput {
    const { isHeadless, policy, feature } = this.scene;
    const service = this.#service;
    const record: Partial<ServiceRecord> = {
      service,
      type: isHeadless ? "Headless" : "ClusterSetIP",
      ports: this.#ports,
      ...(this.#publishes && { publishesNotReady: true }),
      ...(feature === "nodeLocal" && { internalTrafficPolicy: "Local" }),
    };
    const states = CLUSTERS.flatMap((id) => {
      const endpoints = this.#endpointsIn(id);
      return endpoints === undefined ? [] : makeState(id, record, endpoints);
    });
    const lost = CLUSTERS.filter((id) => this.standingOf(id) === "lost");
    const findingsOf = ({ address }: Pick<Endpoint, "address">) => {
      const finding = FINDINGS[this.podAt(address).letter as keyof typeof FINDINGS];
      return finding === undefined ? [] : [finding];
    };
    const failover = wishes({
      ...(policy && { rules: POLICIES[policy] }),
      ...(policy === "freeze" && { totalOutage: cutOff(...lost) }),
      healthIn: () => ({ findingsOf }),
    });
    const target = { kind: "import", service } as const;
    return makeInput(states, {
      service,
      self: this.self,
      facts: CLUSTERS.map((id) => STANDINGS[this.standingOf(id)](id)),
      ...(feature === "primary" && { terms: following(promotionOf(WEST, 1), { self: this.self }) }),
      failover: {
        ...failover,
        policies: failover.policies.map((each) => ({ ...each, name: nameOf(service), target })),
      },
    });
  }
}

type Warnings = StatusFacts["policies"]["warnings"];

const REFUSAL = "EndpointSlice shop/cart-1: a webhook has denied the request";
