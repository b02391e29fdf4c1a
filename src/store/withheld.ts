import type { Withheld } from "../model/member.ts";
import type { BinaryText } from "../wire/binary.ts";
import type { WireRecord } from "../wire/frames.ts";

export interface RecordRefusal {
  readonly reason: "RecordInvalid" | "OverQuota" | "MemoryFull" | "WrongCluster";
  readonly message: string;
}

interface Entry {
  readonly record: WireRecord;
  readonly refusal: RecordRefusal;
}

/** Records of one cluster that were refused, each with the reason. They stay in that cluster's log, but are not imported. */
export class WithheldRecords {
  #entries: Map<BinaryText, Entry> | undefined;
  #summary: readonly Withheld[] | undefined;

  set(record: WireRecord, refusal: RecordRefusal): void {
    this.#entries ??= new Map();
    this.#entries.set(record.key, { record, refusal });
    this.#summary = undefined;
  }

  delete(key: BinaryText): void {
    if (this.#entries?.delete(key)) this.#summary = undefined;
  }

  /** Records that are withheld only because of a limit, the oldest first. */
  *overQuota(): Generator<WireRecord> {
    for (const { record, refusal } of this.#entries?.values() ?? [])
      if (refusal.reason === "OverQuota") yield record;
  }

  get summary(): readonly Withheld[] {
    this.#summary ??= summarize([...(this.#entries?.values() ?? [])].map(({ refusal }) => refusal));
    return this.#summary;
  }
}

function summarize(refusals: readonly RecordRefusal[]): readonly Withheld[] {
  return [...Map.groupBy(refusals, ({ reason }) => reason)].map(([reason, all]) => {
    const [{ message }] = all as [RecordRefusal, ...RecordRefusal[]];
    const subject = all.length === 1 ? "1 record is" : `${all.length} records are`;
    return { reason, count: all.length, message: `${subject} not shown: ${message}` };
  });
}
