import type { MetricSpec } from "./metric-spec.ts";

export const XDS_GAUGES: readonly MetricSpec[] = [
  {
    name: "causeway_xds_streams",
    help: "Open xDS streams of gRPC clients.",
    read: ({ xds }) => (xds ? [[{}, xds.streams]] : []),
  },
  {
    name: "causeway_xds_targets",
    help: "Different targets that gRPC clients request.",
    read: ({ xds }) => (xds ? [[{}, xds.targets]] : []),
  },
];

export const XDS_COUNTERS: readonly MetricSpec[] = [
  {
    name: "causeway_xds_responses_total",
    help: "Responses on xDS streams.",
    read: ({ xds }) => (xds ? [[{}, xds.responses]] : []),
  },
  {
    name: "causeway_xds_rejections_total",
    help: "Responses that gRPC clients have rejected.",
    read: ({ xds }) => (xds ? [[{}, xds.rejections]] : []),
  },
  {
    name: "causeway_xds_refused_total",
    help: "Connections and streams that the xDS server has refused or closed.",
    labels: ["reason"],
    read: ({ xds }) => Object.entries(xds?.refused ?? {}).map(([reason, count]) => [{ reason }, count]),
  },
];
