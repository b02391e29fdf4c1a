import { parseArgs } from "node:util";
import { checkFigure } from "../support/goal.ts";
import { auditedAccount, ClusterPair, isWrite, type Measurement } from "./cluster-pair.ts";
import { measureCauseway, printComparison, serviceNames } from "./comparison.ts";
import type { Pair } from "./driver.ts";
import type { Recording } from "./replay.ts";

// Compares the import of many services with the floor: a trivial client that sends the same writes to real API servers, and
// does nothing else. `npm run bench -- floor [--services 500]`. Each gets two new clusters (test/README.md lists the
// requirements). The Services exist already, and the time starts with the first ServiceExport.

const { values } = parseArgs({ options: { services: { type: "string", default: "500" } } });
const names = serviceNames(values.services);

async function measureFloor({ exporter, importer }: Pair<Recording>): Promise<Measurement> {
  await using pair = await ClusterPair.start({ withDaemons: false });
  const replay = {
    exporter: { account: await auditedAccount(pair.exporter), recording: exporter },
    importer: { account: await auditedAccount(pair.importer), recording: importer },
  };
  return await pair.measure({ names, version: "v1beta1", replay }, []);
}

const causeway = await measureCauseway(names);
const floor = await measureFloor(causeway);
printComparison({ Causeway: causeway, floor });
const countWrites = ({ requests }: Measurement) => requests.filter(isWrite).length;
const cpuSeconds = ({ apiServerCpuSeconds, agents }: Measurement) =>
  agents.reduce((sum, agent) => sum + agent.cpuSeconds, apiServerCpuSeconds);
checkFigure("writes", countWrites(causeway) / countWrites(floor), " × floor", { atMost: 1.05 });
checkFigure("CPU time of API servers and daemons", cpuSeconds(causeway) / cpuSeconds(floor), " × floor", {
  atMost: 2,
});
checkFigure(`time for ${names.length} imports`, causeway.allMs / floor.allMs, " × floor", { atMost: 2 });
