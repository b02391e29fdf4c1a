/** The data of the ConfigMap. Agents read `addresses` and `renewTime`, and only the next leader reads the rest. */
import { readAddressList } from "../../model/node-agent.ts";
import { fields, integer, parseJson, text } from "../../text/json.ts";
import type { Listed } from "./failed-addresses.ts";

interface ListData {
  readonly addresses: string;
  readonly renewTime: string;
  /** For each address in turn, the seconds from `renewTime` until it leaves, separated by commas. Empty unless it is withdrawn. */
  readonly withdrawnSeconds: string;
  /** 0.8.0 writes a JSON object with a time for each address. Null deletes it in a merge patch. */
  readonly withdrawnUntilMs: null;
}

export function encodeList(listed: Listed, wallMs: number): ListData {
  const addresses = [...listed.keys()].sort();
  const seconds = addresses
    .map((address) => listed.get(address))
    .map((untilMs) => untilMs && Math.max(1, Math.ceil((untilMs - wallMs) / 1_000)));
  return {
    addresses: addresses.join("\n"),
    renewTime: new Date(wallMs).toISOString(),
    withdrawnSeconds: seconds.slice(0, seconds.findLastIndex(Boolean) + 1).join(),
    withdrawnUntilMs: null,
  };
}

export function decodeList(configMap: unknown): { readonly listed: Listed; readonly renewedAtMs: number } {
  const { addresses, renewedAtMs } = readAddressList(configMap);
  const data = fields(fields(configMap).data);
  const oldTimes = fields(parseJson(text(data.withdrawnUntilMs)));
  // A leader of 0.8.0 does not update `withdrawnSeconds`, which then belongs to other addresses.
  const seconds = data.withdrawnUntilMs ? [] : text(data.withdrawnSeconds).split(",", addresses.length);
  const untilMsOf = (address: string, at: number): number | undefined =>
    integer(
      seconds[at] ? renewedAtMs + Number(seconds[at]) * 1_000 : oldTimes[address],
      0,
      Number.MAX_SAFE_INTEGER,
    );
  return { listed: new Map(addresses.map((each, at) => [each, untilMsOf(each, at)])), renewedAtMs };
}
