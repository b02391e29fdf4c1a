import { type Cluster, leaderOf } from "../rig/cluster.ts";
import type { Replica } from "../rig/replica.ts";
import { NAMESPACE, type ServicePlan } from "../services.ts";
import { MAX_OPEN_FILES } from "./bounds.ts";
import type { Judge } from "./judge.ts";
import { type Clusterset, viewAnswer, viewObjects } from "./views.ts";
import { findExplanations, NO_RESPONSE, type ReplicaWarnings } from "./warnings.ts";

/** Shows the judge each state of the clusters' objects, and samples of the replicas' answers. */
export class Observer {
  mostOpenFiles = 0;
  readonly #clusters: readonly Cluster[];
  readonly #clusterset: Clusterset;
  readonly #services: readonly ServicePlan[];
  readonly #judge: Judge;

  /** @param services the workload's own list, which changes during the plan */
  constructor(clusters: readonly Cluster[], services: readonly ServicePlan[], judge: Judge) {
    this.#clusters = clusters;
    this.#clusterset = new Map(clusters.map(({ plan, mirror }) => [plan.id, mirror.objects]));
    this.#services = services;
    this.#judge = judge;
    for (const cluster of clusters) cluster.mirror.onChange = () => this.#readObjects(cluster);
  }

  /** @returns whether all objects and answers are right */
  async sample(): Promise<boolean> {
    const clusters = this.#clusters;
    await Promise.all(
      clusters.flatMap(({ plan, replicas }) =>
        replicas.map((replica) => this.#readReplica(plan.id, replica)),
      ),
    );
    for (const cluster of clusters) this.#readObjects(cluster);
    if (this.#judge.lasting().length > 0) this.#judgeWarnings(await this.readWarnings());
    await this.countOpenFiles("at any time");
    return this.#judge.differences.length === 0 && clusters.every(({ mirror }) => mirror.isCurrent);
  }

  readWarnings(): Promise<readonly ReplicaWarnings[]> {
    const read = async (cluster: Cluster, replica: Replica): Promise<ReplicaWarnings> => {
      const warnings = (await replica.isServing()) ? await replica.warnings() : undefined;
      return {
        cluster: cluster.plan.id,
        replica: replica.name,
        isLeader: replica === leaderOf(cluster),
        warnings: warnings ?? [{ code: NO_RESPONSE, object: replica.name }],
      };
    };
    return Promise.all(
      this.#clusters.flatMap((cluster) => cluster.replicas.map((replica) => read(cluster, replica))),
    );
  }

  async countOpenFiles(when: keyof typeof MAX_OPEN_FILES): Promise<void> {
    const limit = MAX_OPEN_FILES[when];
    for (const replica of this.#clusters.flatMap(({ replicas }) => replicas)) {
      const files = await replica.countOpenFiles();
      this.mostOpenFiles = Math.max(this.mostOpenFiles, files);
      if (files > limit)
        this.#judge.report(
          "open files",
          replica.name,
          `${replica.name}: ${files}, expected at most ${limit} ${when}`,
        );
    }
  }

  #judgeWarnings(all: readonly ReplicaWarnings[]): void {
    for (const difference of this.#judge.lasting()) {
      const { exporters } = this.#services.find(({ name }) => name === difference.service)!;
      this.#judge.observeWarnings(difference, findExplanations(difference.source, exporters, all));
    }
  }

  #readObjects({ plan }: Cluster): void {
    for (const service of this.#services) {
      for (const view of viewObjects(this.#clusterset, plan.id, service.name))
        this.#judge.observe({ cluster: plan.id }, service, view);
    }
  }

  async #readReplica(cluster: string, replica: Replica): Promise<void> {
    const { name, program, exits } = replica;
    const pid = program.runningPid;
    const isServing = await replica.isServing();
    await Promise.all(
      this.#services.map(async (service) => {
        const answer =
          isServing && (await replica.resolve(`${service.name}.${NAMESPACE}.svc.clusterset.local`));
        const found = answer && program.runningPid === pid ? answer : "no response";
        this.#judge.observe(
          { cluster, replica: name },
          service,
          viewAnswer(this.#clusterset, cluster, service.name, found),
        );
      }),
    );
    for (const text of exits) this.#judge.report("exit", name, text);
  }
}
