/** The response of `/trace/NAMESPACE/SERVICE`. */
export interface ServiceTrace {
  readonly service: string;
  readonly cluster: string;
  /** Only the leader signs changes and writes to the Kubernetes API. */
  readonly leader: boolean;
  /** The last change from each exporting cluster, the newest first. */
  readonly changes: readonly ChangeTrace[];
}

/** What one daemon did with one change of a service. */
export interface ChangeTrace {
  readonly origin: string;
  /** Absent until the exporting cluster (`origin`) has signed the change. */
  readonly signed?: {
    readonly epoch: string;
    readonly seq: string;
    /** The id of the trace with the span `causeway.export`. Every cluster computes the same id. */
    readonly traceId: string;
  };
  /** When the daemon published or received the change, by its own clock (RFC 3339). */
  readonly startedAt: string;
  readonly steps: readonly Step[];
  /** Steps that have not happened. */
  readonly waitingFor: readonly string[];
}

export interface Step {
  /** `sign`, `acknowledge`, `resolve`, `dns`, or `write` and a Kubernetes kind. */
  readonly name: string;
  /** `startMs` and `endMs` count from `startedAt` of the change. A step includes its wait in a queue. */
  readonly startMs: number;
  readonly endMs: number;
  /** For the step `acknowledge`: the peer that acknowledged the change. */
  readonly peer?: string;
  readonly error?: string;
}

export function describeStep({ name, peer }: Step): string {
  return peer === undefined ? name : `${name} ${peer}`;
}

export function traceText({ service, cluster, changes }: ServiceTrace): string {
  if (changes.length === 0) return `${cluster} has no recent change of ${service}\n`;
  const lines = changes.flatMap(({ origin, startedAt, steps, waitingFor }) => [
    `${service}: change from ${origin}, in ${cluster} at ${startedAt}`,
    ...steps.map((step) => {
      const error = step.error === undefined ? "" : ` failed: ${JSON.stringify(step.error)}`;
      return `${step.endMs.toFixed(1).padStart(10)} ms  ${describeStep(step)}${error}`;
    }),
    ...waitingFor.map((name) => `${"waiting".padStart(13)}  ${name}`),
  ]);
  return `${lines.join("\n")}\n`;
}
