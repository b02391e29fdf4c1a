import { enterOwnNetwork } from "../support/own-network.ts";
import { describeClients } from "./client-cases.ts";
import { NODE_CLIENT } from "./grpc-client.ts";

// Endpoints cannot have loopback addresses, so the backends need a network namespace.
describeClients(await enterOwnNetwork(), [NODE_CLIENT]);
