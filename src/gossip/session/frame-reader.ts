import { DaemonError } from "../../model/errors.ts";
import { TokenBucket } from "../../runtime/token-bucket.ts";
import { decodeFrame, isDelta } from "../../wire/decode-frame.ts";
import type { Frame } from "../../wire/frames.ts";
import type { Context } from "../context/context.ts";
import type { CpuQuota } from "../context/cpu-quotas.ts";

interface InvalidFrame {
  readonly kind: "invalid";
  readonly reason: "FrameInvalid" | "TooManyFrames";
  readonly message: string;
}

/** Limits the rate of the frames of one session, and decodes them. */
export class FrameReader {
  readonly #context: Context;
  readonly #quota: CpuQuota;
  readonly #frameRate: TokenBucket;

  constructor(context: Context, quota: CpuQuota) {
    const { limits, nowMs } = context;
    this.#context = context;
    this.#quota = quota;
    this.#frameRate = new TokenBucket(limits.controlFramesPerSecond, limits.controlFramesBurst, nowMs);
  }

  read(bytes: Uint8Array): Frame | InvalidFrame {
    // Deltas (frames with records) need no rate limit, because flow control limits them.
    if (!isDelta(bytes) && !this.#takeRate(bytes.length)) {
      const { controlFramesPerSecond, controlBytesPerSecond } = this.#context.limits;
      const limit = `${controlFramesPerSecond} frames or ${controlBytesPerSecond} bytes per second`;
      return { kind: "invalid", reason: "TooManyFrames", message: `More than ${limit}` };
    }
    try {
      const frame = decodeFrame(bytes);
      this.#context.counters.frame("received", frame.kind, bytes.length);
      return frame;
    } catch (cause) {
      if (!(cause instanceof DaemonError)) throw cause;
      return { kind: "invalid", reason: "FrameInvalid", message: cause.message };
    }
  }

  #takeRate(sizeBytes: number): boolean {
    const { nowMs } = this.#context;
    return this.#frameRate.take(nowMs) && this.#quota.control.take(nowMs, sizeBytes);
  }
}
