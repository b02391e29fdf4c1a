import { test } from "node:test";
import { enterOwnNetwork } from "../support/own-network.ts";
import { describeClients } from "./client-cases.ts";
import { NODE_CLIENT } from "./grpc-client.ts";

// Endpoints cannot have loopback addresses, so the backends need a network namespace.
if (process.platform === "linux") describeClients(await enterOwnNetwork(), [NODE_CLIENT]);
else test("xDS with a real client", { skip: "needs Linux" });
