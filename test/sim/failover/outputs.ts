import assert from "node:assert/strict";
import { outsideZoneOptions } from "../../../src/dns/outside-zone.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { type ClusterId, nameOf, namespaceOf } from "../../../src/model/names.ts";
import { kindOf } from "../../../src/model/problems.ts";
import { importProblems } from "../../../src/problems/service-problems.ts";
import { encodeEndpoints } from "../../../src/xds/messages.ts";
import { RequestedTargets } from "../../../src/xds/requested-targets.ts";
import { InProcess } from "../../dns/in-process.ts";
import type { MemoryApi } from "../../kubernetes/memory-api.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { CLUSTERSET_ZONE, OUTSIDE_ZONE, type SimulatedDaemon } from "./daemon.ts";
import type { Outputs } from "./judge/clients.ts";

const MAX_TABLE_BYTES = 2 ** 22;

/** Serves the table of a daemon by the real code for DNS, xDS and `status`, without threads and sockets. */
export class OutputReader {
  readonly #self: ClusterId;
  readonly #api: MemoryApi;
  readonly #dns = {
    clusterset: InProcess.of([], { maxTableBytes: MAX_TABLE_BYTES }),
    outside: serveOutsideZone(),
  };

  constructor(self: ClusterId, api: MemoryApi) {
    this.#self = self;
    this.#api = api;
  }

  /** The result is valid until the next change. */
  async read(daemon: Pick<SimulatedDaemon, "table" | "warnings">): Promise<Outputs> {
    const api = this.#api;
    const { table } = daemon;
    const services = [...table.values()];
    for (const server of Object.values(this.#dns)) server.update(...services);
    const xds = new Map<string, Uint8Array>();
    const clock = new VirtualClock();
    const options = { self: this.#self, zones: [CLUSTERSET_ZONE], resolver: { table }, clock, startupMs: 0 };
    using targets = new RequestedTargets(options, (found) => {
      for (const [name, priorities] of found) xds.set(name, encodeEndpoints(name, priorities));
    });
    const names = new Map(services.flatMap(xdsTargetsOf).map((name) => [name, true]));
    targets.setRequested(names);
    // On a busy machine, the targets are sent in several turns of the event loop, at least one in each.
    for (let turn = 0; turn <= names.size && xds.size < names.size; turn += 1) await clock.advance(0);
    return {
      objectsOf: (resource) => api.keys(resource).map((key) => api.get(resource, key)!),
      ask: (zone, packet) => this.#dns[zone].ask(packet, "tcp") ?? assert.fail("no reply"),
      xds,
      problems: [
        ...services.flatMap((imported) => importProblems({ imported })),
        ...daemon.warnings.map(({ reason, object, message }) => ({
          severity: kindOf(reason).severity,
          code: reason,
          object,
          message,
        })),
      ],
    };
  }
}

function xdsTargetsOf({ service, ports }: ImportedService): readonly string[] {
  return ports.map(({ port }) => `${nameOf(service)}.${namespaceOf(service)}.svc.${CLUSTERSET_ZONE}:${port}`);
}

function serveOutsideZone(): InProcess {
  const settings = { zone: OUTSIDE_ZONE, nameServers: ["ns.example.com"], ttlSeconds: 5 };
  const { zones, content, delegation } = outsideZoneOptions(settings);
  return InProcess.of([], {
    zones,
    catalog: { content },
    reply: { delegation },
    maxTableBytes: MAX_TABLE_BYTES,
  });
}
