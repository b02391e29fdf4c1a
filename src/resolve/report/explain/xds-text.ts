import type { ExplainedTarget } from "../../../model/network/xds.ts";
import { listText } from "../../../text/printable.ts";
import { splitText } from "../../traffic/shares.ts";

/** For example `gRPC calls to xds:///… go to east 95 %, west 5 %; reserve: north`. */
export function targetText({ target, priorities, because }: ExplainedTarget): string {
  if (priorities.length === 0) return `gRPC calls to ${target} fail: ${because ?? "no endpoint is usable"}`;
  const parts = priorities.map(
    ({ use, clusters }) => (use === "chosen" ? "" : `${use}: `) + splitText({ shares: clusters }),
  );
  const omissions = priorities
    .flatMap(({ clusters }) => clusters)
    .flatMap(({ cluster, endpoints, omitted }) =>
      omitted ? `${endpoints} of ${endpoints + omitted} in ${cluster}` : [],
    );
  const sample =
    omissions.length === 0 ? [] : [`clients get only a sample of the endpoints: ${listText(omissions)}`];
  return `gRPC calls to ${target} go to ${[...parts, ...sample].join("; ")}`;
}
