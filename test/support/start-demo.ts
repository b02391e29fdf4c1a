import { demoClusters } from "../../src/demo/clusters.ts";
import { type Demo, type DemoOptions, startDemo } from "../../src/demo/demo.ts";
import { requireFreePorts } from "../../src/demo/ports.ts";
import { DaemonError } from "../../src/model/errors.ts";

const PORT_BASES = 90;
/** Number of ports of three clusters with three replicas each. */
const PORTS_EACH = 30;

/**
 * Starts a demo on free ports. Unless `programOf` names one, its daemons run the file in the variable `TEST_DAEMON`, if that is set.
 * @param firstPortBase must differ between test files, and be below 29,000, because outgoing connections use the ports from
 *   32,768 upwards
 */
export async function startDemoOnFreePorts(
  firstPortBase: number,
  options: Omit<DemoOptions, "portBase" | "onDaemonExit">,
): Promise<Demo> {
  const programOf = (cluster: string) => options.programOf?.(cluster) ?? process.env.TEST_DAEMON;
  for (let attempt = 0; ; attempt += 1) {
    const portBase = firstPortBase + ((process.pid + attempt) % PORT_BASES) * PORTS_EACH;
    try {
      return await startDemo({ ...options, portBase, programOf, onDaemonExit: () => {} });
    } catch (error) {
      if (!(error instanceof DaemonError && error.code === "PORT_TAKEN") || attempt === PORT_BASES)
        throw error;
    }
  }
}

/** Finds a `--port-base` for a demo that runs as a process of its own. */
export async function findPortBase(portBase: number, attempts = 15): Promise<number> {
  try {
    await requireFreePorts(demoClusters(portBase), () => 1, true);
    return portBase;
  } catch (error) {
    if (attempts === 1) throw error;
    return findPortBase(portBase + PORTS_EACH, attempts - 1);
  }
}
