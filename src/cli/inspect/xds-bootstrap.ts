import { isDialAddress } from "../../config/setting-types.ts";
import { XDS_PORT } from "../../model/network/xds.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import { usageError } from "../../setup/usage-error.ts";
import { type Command, defineCommand } from "../common/command.ts";

const DEFAULT_NODE = "grpc-client";

const HELP = `Prints the xDS configuration of a gRPC client, as the value of its variable GRPC_XDS_BOOTSTRAP_CONFIG. The client can
then dial xds:///NAME.NAMESPACE.svc.clusterset.local:PORT. The command contacts no cluster.

If the node of a client's replica loses power, the client gets no changes for a little over five minutes. gRPC pings its
xDS server only at that interval, and its configuration has no setting for it.

Usage: causeway xds-bootstrap [--server HOST:PORT] [--node NAME]

  --server HOST:PORT  the daemon's xds.listen (default: Service causeway-xds in --daemon-namespace or ${NAMESPACE})
  --node NAME         the client's name in /status (default ${DEFAULT_NODE})`;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: { server: { type: "string" }, node: { type: "string" } },
  async run({ options, output }, values) {
    const { server = `causeway-xds.${options.namespace ?? NAMESPACE}.svc:${XDS_PORT}`, node = DEFAULT_NODE } =
      values;
    if (!isDialAddress(server))
      throw usageError(
        `--server must be HOST:PORT with a port from 1 to 65535: got ${JSON.stringify(server)}`,
      );
    if (node === "") throw usageError("--node must not be empty");
    const bootstrap = {
      xds_servers: [
        { server_uri: server, channel_creds: [{ type: "insecure" }], server_features: ["xds_v3"] },
      ],
      node: { id: node, locality: {} }, // The client for Node.js fails without a locality.
    };
    // Clients ignore the field `schema` that the other formats add.
    await output.result("xds-bootstrap", bootstrap, () => [JSON.stringify(bootstrap)]);
    return "ok";
  },
});
