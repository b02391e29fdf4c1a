import { compareVersions, type Version } from "../../model/record.ts";
import { type LogRecord, logRecord, recordBytes } from "../../store/hash-tree.ts";
import { type Delta, type LogId, logKey } from "../../wire/frames.ts";

/** Collects the chunks of a delta, which has the records that changed between two versions of a log, until its head arrives. */
export class StagedDelta {
  readonly log: LogId;
  readonly from: Delta["from"];
  readonly to: Version;
  #nextChunk = 0;
  #records: LogRecord[] = [];
  #sizeBytes = 0;
  #isRefused = false;

  constructor({ log, from, to }: Delta) {
    this.log = log;
    this.from = from;
    this.to = to;
  }

  get records(): readonly LogRecord[] {
    return this.#records;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get isRefused(): boolean {
    return this.#isRefused;
  }

  isNextChunk({ log, to, chunk }: Delta): boolean {
    const isSame = logKey(log) === logKey(this.log) && compareVersions(to, this.to) === 0;
    return isSame && chunk === this.#nextChunk;
  }

  /** @returns false if the records of the delta take more than `maxBytes` */
  addChunk({ records }: Delta, maxBytes: number): boolean {
    this.#nextChunk += 1;
    if (this.#isRefused) return true;
    for (const record of records) {
      this.#sizeBytes += recordBytes(record);
      if (this.#sizeBytes > maxBytes) return false;
      this.#records.push(logRecord(record, this.to));
    }
    return true;
  }

  /** Drops the records. Those of the remaining chunks are ignored. */
  refuse(): void {
    this.#isRefused = true;
    this.#records = [];
    this.#sizeBytes = 0;
  }
}
