import { fileURLToPath } from "node:url";

/** Environment variables that save CPU time in the programs that tests start. */
export const LESS_CPU = {
  // With one cache for all processes, Node.js compiles each module once.
  NODE_COMPILE_CACHE:
    process.env.NODE_COMPILE_CACHE ??
    fileURLToPath(new URL("../../.causeway/compile-cache", import.meta.url)),
  // Programs in Go, such as kubectl and Helm, collect garbage less often.
  GOGC: "400",
} as const;
