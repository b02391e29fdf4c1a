import { LRUCache } from "lru-cache";
import { type Logger, pino } from "pino";
import { connectKubernetes } from "../../kubernetes/client/client.ts";
import { parseInlineAccount } from "../../kubernetes/client/kubeconfig.ts";
import { timestamp } from "../../kubernetes/objects/conditions.ts";
import { DaemonError, messageOf } from "../../model/errors.ts";
import type { Clock } from "../../runtime/clock.ts";
import { ObjectApi } from "../../setup/object-api.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, text } from "../../text/json.ts";
import { listAtMost } from "./list-at-most.ts";

/** A Cluster of Cluster API, with the fields that the joiner reads. The joiner adds Clusters to the clusterset. */
export interface Cluster extends KubeObject {
  readonly spec?: {
    readonly paused?: boolean;
    readonly clusterNetwork?: { readonly pods?: { readonly cidrBlocks?: readonly string[] } };
  };
}

/** Each cluster has a ClusterSetMember for every cluster, so the joiner's memory grows with the square of the number of clusters. */
const MAX_CLUSTERS = 128;
const MAX_MESSAGE_LENGTH = 1_000;

/** Gives access to the Clusters of one namespace, their kubeconfigs and their Events. */
export class ManagementCluster {
  readonly namespace: string;
  readonly #api: ObjectApi;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #loggedNotices = new LRUCache<string, true>({ max: 1_024 });

  constructor(api: ObjectApi, namespace: string, clock: Clock, log: Logger) {
    this.namespace = namespace;
    this.#api = api;
    this.#clock = clock;
    this.#log = log;
  }

  /** Throws instead of returning a partial list, because the joiner removes missing Clusters from the clusterset. */
  async listClusters(labelSelector: string): Promise<readonly Cluster[]> {
    const clusters = await listAtMost(this.#api, "Cluster", MAX_CLUSTERS, {
      namespace: this.namespace,
      labelSelector,
    });
    if (clusters !== undefined) return clusters;
    throw new DaemonError(
      "API_REFUSED",
      "Cluster API is not installed: run the joiner in the management cluster",
    );
  }

  /** @returns undefined until Cluster API has written the cluster's kubeconfig */
  async connect({ metadata }: Cluster): Promise<ObjectApi | undefined> {
    const name = `${metadata.name}-kubeconfig`;
    const secret = await this.#api.get("Secret", name, this.namespace);
    if (secret === undefined) return undefined;
    const account = parseInlineAccount(
      `in Secret ${name}`,
      Buffer.from(text(fields(secret.data).value), "base64"),
      process.env,
    );
    return new ObjectApi(
      await connectKubernetes({ account, clock: this.#clock, log: pino({ enabled: false }) }),
      { onSkipped: (notice) => this.#logSkipped(metadata.name, notice) },
    );
  }

  /** Logs a message, and records it as an Event that `kubectl describe clusters.cluster.x-k8s.io` shows. */
  async report(
    cluster: Cluster,
    type: "Normal" | "Warning",
    reason: string,
    fullMessage: string,
  ): Promise<void> {
    const { name, uid } = cluster.metadata;
    const message = fullMessage.slice(0, MAX_MESSAGE_LENGTH);
    if (type === "Normal") this.#log.info({ cluster: name, reason, message }, "cluster changed");
    else this.#log.warn({ cluster: name, reason, message }, "cluster has a problem");
    const now = timestamp(this.#clock.wall());
    const event = {
      apiVersion: "v1",
      kind: "Event",
      metadata: { name: `${name}.${crypto.randomUUID()}`, namespace: this.namespace },
      involvedObject: {
        apiVersion: cluster.apiVersion,
        kind: "Cluster",
        namespace: this.namespace,
        name,
        uid,
      },
      source: { component: "causeway-joiner" },
      type,
      reason,
      message,
      firstTimestamp: now,
      lastTimestamp: now,
    };
    try {
      await this.#api.create(event);
    } catch (error) {
      this.#log.warn({ cluster: name, problem: messageOf(error) }, "cannot record an Event");
    }
  }

  /** Logs a tolerated refusal only once, because each round repeats the read. */
  #logSkipped(cluster: string, notice: string): void {
    const message = notice.slice(0, MAX_MESSAGE_LENGTH);
    const key = `${cluster} ${message}`;
    if (!this.#loggedNotices.has(key)) this.#log.warn({ cluster, message }, "read refused and skipped");
    this.#loggedNotices.set(key, true);
  }
}

export function isPaused({ metadata, spec }: Cluster): boolean {
  return spec?.paused === true || metadata.annotations?.["cluster.x-k8s.io/paused"] !== undefined;
}

export function isDeleting({ metadata }: Cluster): boolean {
  return metadata.deletionTimestamp !== undefined;
}
