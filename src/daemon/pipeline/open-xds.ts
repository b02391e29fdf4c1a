import type { ClusterId } from "../../model/names.ts";
import { systemClock } from "../../runtime/clock.ts";
import { toBindAddress } from "../bind-address.ts";
import type { Components } from "../components.ts";
import type { Resolver } from "../resolver.ts";

/** Starts the xDS server if `xds.listen` is set. Its code is loaded only then. */
export async function openXds(
  components: Components,
  self: ClusterId,
  resolver: Resolver,
  stack: AsyncDisposableStack,
): Promise<void> {
  const { config, log } = components;
  const { listen, allow, maxStreams } = config.xds;
  if (listen === undefined) return;
  const { XdsServer } = await import("../../xds/server.ts");
  const server = await XdsServer.start({
    listen: toBindAddress(listen),
    allow,
    limits: { maxStreams },
    self,
    zones: config.dns.zones,
    resolver,
    clock: systemClock,
    startupMs: config.gossip.unknownSeconds * 1_000,
    log,
  });
  components.xds = stack.use(server);
}
