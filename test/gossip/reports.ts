import type { ClusterId } from "../../src/model/names.ts";
import type { OwnIdentity } from "../../src/trust/identity.ts";
import { signLoss } from "../../src/trust/signatures.ts";
import type { Loss, ReportKind } from "../../src/wire/frames.ts";

/** Signs the report that a cluster has failed after it signed a head with this epoch and beacon. */
export function signReport(
  kind: ReportKind,
  reporter: OwnIdentity,
  cluster: ClusterId,
  { epoch, beacon }: Pick<Loss, "epoch" | "beacon">,
): Loss {
  const loss = { cluster, epoch, beacon, reporter: reporter.cluster };
  return { ...loss, ...signLoss(reporter, loss, kind) };
}
