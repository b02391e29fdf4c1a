import { LRUCache } from "lru-cache";
import type { ClusterId } from "../../model/names.ts";
import { TokenBucket } from "../../runtime/token-bucket.ts";
import type { GossipLimits } from "./limits.ts";

/** Rate limits on the work that one peer cluster can cause in this process. */
export interface CpuQuota {
  /** Bytes of received control frames, which are all frames that contain no records. */
  readonly control: TokenBucket;
  /** Signatures and certificates to check. */
  readonly checks: TokenBucket;
  /** Reports of failed hosts. */
  readonly failureReports: TokenBucket;
  /** Bytes of records received from the cluster. Above the limit, its flow control credit is delayed. */
  readonly receivedRecords: TokenBucket;
  /** Bytes of records to send to the cluster. Above the limit, they are delayed. */
  readonly sentRecords: TokenBucket;
}

/** The quota of each cluster. All its sessions share it, and a new session does not reset it. */
export class CpuQuotas {
  readonly #limits: GossipLimits;
  readonly #quotas: LRUCache<ClusterId, CpuQuota>;

  constructor(limits: GossipLimits) {
    this.#limits = limits;
    this.#quotas = new LRUCache({ max: limits.members });
  }

  of(cluster: ClusterId, nowMs: number): CpuQuota {
    const known = this.#quotas.get(cluster);
    if (known !== undefined) return known;
    const { checksPerSecond, checksBurst, recordBytesPerSecond, recordBytesBurst } = this.#limits;
    const { controlBytesPerSecond, controlBytesBurst, failureReportsPerSecond, failureReportsBurst } =
      this.#limits;
    const quota = {
      control: new TokenBucket(controlBytesPerSecond, controlBytesBurst, nowMs),
      checks: new TokenBucket(checksPerSecond, checksBurst, nowMs),
      failureReports: new TokenBucket(failureReportsPerSecond, failureReportsBurst, nowMs),
      receivedRecords: new TokenBucket(recordBytesPerSecond, recordBytesBurst, nowMs),
      sentRecords: new TokenBucket(recordBytesPerSecond, recordBytesBurst, nowMs),
    };
    this.#quotas.set(cluster, quota);
    return quota;
  }
}
