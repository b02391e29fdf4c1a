import type { KubeObject } from "../../setup/object-types.ts";
import { fields, items, text } from "../../text/json.ts";
import { oneLine } from "../common/session.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import type { Remedy } from "./finding.ts";

/** Returns why Kubernetes cannot create the pods of a Deployment. Its old pods stay ready, so they do not show this. */
export function creationFailuresOf(deployment: KubeObject | undefined): readonly string[] {
  return items(fields(fields(deployment).status).conditions)
    .map(fields)
    .filter(
      ({ type, status, reason }) =>
        type === "ReplicaFailure" && status === "True" && reason === "FailedCreate",
    )
    .map(({ message }) => `new pods cannot be created: ${oneLine(text(message))}`);
}

export function creationRemedy(commands: CommandsToCopy): Remedy {
  return { next: commands.inDaemonNamespace("get", "events", "--field-selector=reason=FailedCreate") };
}
