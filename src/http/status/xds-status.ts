import type { XdsFacts } from "../../model/network/xds.ts";
import { showTime } from "../../runtime/format-time.ts";

/** The field `xds` of /status. */
export function showXds({ clients, lastRefusal, ...rest }: XdsFacts) {
  return {
    ...rest,
    clients: clients.map(({ sinceMs, rejection, ...client }) => ({
      ...client,
      since: showTime(sinceMs),
      rejection: rejection && showEvent(rejection),
    })),
    lastRefusal: lastRefusal && showEvent(lastRefusal),
  };
}

function showEvent<Event extends { readonly atMs: number }>({ atMs, ...rest }: Event) {
  return { ...rest, at: showTime(atMs) };
}
