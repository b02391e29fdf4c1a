import { byText } from "../../../model/names.ts";
import {
  HEADLESS_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
  SOURCE_CLUSTER_LABEL,
  SOURCE_SERVICE_LABEL,
} from "../../../model/well-known-labels.ts";
import type { ObjectApi } from "../../../setup/object-api.ts";
import { fields, items, text } from "../../../text/json.ts";
import { listText } from "../../../text/printable.ts";
import { countText } from "../../common/text.ts";

const MAX_NAMED = 10;
const MAX_SERVICES = 10;

/**
 * Names the pods that this cluster exports with host names. It cannot know which other clusters have attached a Service, or look
 * the pods up in `clusterset.local`. Unready pods count too, because a member that restarts still needs its name.
 */
export async function lostNameLines(api: ObjectApi, cluster: string): Promise<readonly string[]> {
  const labelSelector = `${SLICE_MANAGED_BY_LABEL}=${SLICE_MANAGED_BY},${SOURCE_CLUSTER_LABEL}=${cluster},${HEADLESS_LABEL}`;
  const slices = await api.list("EndpointSlice", { labelSelector }, ({ metadata, endpoints }) => ({
    service: `${metadata.namespace}/${text(metadata.labels?.[SOURCE_SERVICE_LABEL])}`,
    names: items(endpoints).flatMap((each) => text(fields(each).hostname) || []),
  }));
  const named = slices.filter(({ names }) => names.length > 0);
  const lines = Array.from(
    Map.groupBy(named, ({ service }) => service),
    ([service, ofService]) => {
      const names = [...new Set(ofService.flatMap((each) => each.names))].sort(byText);
      return `! Other clusters would no longer find these pods of ${service}: ${listText(names, MAX_NAMED)}`;
    },
  );
  if (lines.length <= MAX_SERVICES) return lines;
  const others = countText(lines.length - MAX_SERVICES, "more service");
  return [...lines.slice(0, MAX_SERVICES), `! The same applies to the pods of ${others}`];
}
