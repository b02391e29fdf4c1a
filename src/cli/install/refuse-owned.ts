import type { KubeObject } from "../../setup/object-types.ts";
import { findOwner } from "../../setup/owner.ts";
import { usageError } from "../../setup/usage-error.ts";
import type { Printer } from "../common/printer.ts";

/**
 * Throws if a deployment tool manages the installation, because it would undo the changes of the command. With `--force` or
 * `--dry-run`, it only prints a warning.
 * @param object the daemon's Deployment, or its ClusterRoleBinding if the Deployment is missing
 */
export function refuseOwned(
  output: Printer,
  object: KubeObject | undefined,
  step: "changeStep" | "removalStep",
  flags: { readonly force?: boolean | undefined; readonly "dry-run"?: boolean | undefined },
): void {
  const owner = findOwner(object);
  if (owner === undefined) return;
  const subject = `${owner.name} manages Causeway in this cluster`;
  if (flags.force) output.error(`! ${subject}, and may undo the changes of this command`);
  else if (flags["dry-run"])
    output.error(`! ${subject}: ${owner[step]}. Without --dry-run, this command needs --force`);
  else
    throw usageError(
      `${subject}: ${owner[step]}`,
      `Nothing was changed, because ${owner.tool} would undo it. To proceed anyway, add --force`,
    );
}
