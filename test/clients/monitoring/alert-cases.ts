/** Series in the notation of promtool, by metric with its labels. */
export type Series = Readonly<Record<string, string>>;

export interface AlertCase {
  readonly title: string;
  /** Series of both replicas of east that differ from those of a healthy daemon. An empty text removes the series. */
  readonly series: Series;
  /** Whether only one replica has these series. */
  readonly isOneReplica?: boolean;
  /** How long no other alert may fire. Default: 12, or until the expected alert fires. */
  readonly minutes?: number;
  /** Minutes between samples. Default: 1. */
  readonly stepMinutes?: number;
  /** The only alert that fires: its name without `Causeway`, its first minute, its summary and its further labels. */
  readonly fires?: readonly [
    alert: string,
    minute: number,
    summary: string,
    labels?: Readonly<Record<string, string>>,
  ];
}

const STEPS = 70;
const DAY = 86_400;

const always = (value: number) => `${value}x${STEPS}`;
const perSecond = (rate: number) => `0+${60 * rate}x${STEPS}`;
const problem = (code: string, severity: string) => ({
  [`causeway_problems{code="${code}",severity="${severity}"}`]: always(1),
});
const CART = { namespace: "shop", service_namespace: "shop", service_name: "cart" };
const cartIs = (state: string, labels = "", value = 1) => ({
  [`causeway_service_state{service_namespace="shop",service_name="cart",state="${state}"${labels}}`]:
    always(value),
});

/** A histogram whose observations are all between two bounds. */
function histogram(name: string, from: number, to: number): Series {
  return {
    [`${name}_bucket{le="${from}"}`]: always(0),
    [`${name}_bucket{le="${to}"}`]: perSecond(1),
    [`${name}_bucket{le="+Inf"}`]: perSecond(1),
  };
}

const CONNECTED = 'causeway_peer_state{peer="north",state="connected"}';
const VERSION = 'causeway_peer_info{peer="north",version="0.1.7"}';
const FAILED_WRITES = 'causeway_api_writes_total{kind="services",code="none"}';
const CERTIFICATE = "causeway_cert_expiry_timestamp_seconds";

/** A healthy daemon. Its values are just within the limits of the alerts. */
export const HEALTHY: Series = {
  up: always(1),
  'causeway_build_info{version="0.1.0"}': always(1),
  [VERSION]: always(1),
  [CONNECTED]: always(1),
  [CERTIFICATE]: always(10 * DAY),
  causeway_ca_expiry_timestamp_seconds: always(63 * DAY),
  causeway_isolated: always(0),
  causeway_api_available: always(1),
  'causeway_api_writes_total{kind="services",code="409"}': perSecond(10),
  [FAILED_WRITES]: perSecond(1),
  causeway_sequencer: always(1),
  causeway_dns_self_check: always(1),
  'causeway_imports{state="ready",type="Headless"}': always(5),
  'causeway_import_traffic{to="further"}': always(5),
  'causeway_peer_lag_seconds{peer="north"}': always(30),
  'causeway_queue_oldest_age_seconds{queue="imports"}': always(60),
  'causeway_dns_requests_total{rcode="NXDOMAIN"}': perSecond(100),
  'causeway_dns_requests_total{rcode="SERVFAIL"}': perSecond(1),
  'causeway_dns_dropped_total{reason="malformed"}': perSecond(0.45),
  ...problem("NamespaceMissing", "info"),
};

/** Every series ends in minute 1. */
const GONE: Series = Object.fromEntries(
  Object.entries(HEALTHY).map(([name, values]) => [name, `${Number.parseInt(values, 10)} stale`]),
);
const DOWN: Series = { ...GONE, up: `1 ${always(0)}` };
const NEWER: Series = { [VERSION]: "", 'causeway_peer_info{peer="north",version="0.2.0 {{ <b>"}': always(1) };

export const ALERT_CASES: readonly AlertCase[] = [
  { title: "one replica is down", series: DOWN, isOneReplica: true },
  { title: "one replica is not the leader", series: { causeway_sequencer: always(0) }, isOneReplica: true },
  {
    title: "a peer is relayed, a service is node-local, and durations are within their limits",
    series: {
      [CONNECTED]: "",
      'causeway_peer_state{peer="north",state="relayed"}': always(1),
      'causeway_imports{state="node_local",type="ClusterSetIP"}': always(1),
      'causeway_import_traffic{to="nothing"}': always(1),
      ...histogram("causeway_dns_request_duration_seconds", 0.005, 0.01),
      ...histogram("causeway_propagation_duration_seconds", 2.5, 5),
    },
  },
  {
    title: "a cluster of another version has left",
    minutes: 1_500,
    stepMinutes: 30,
    series: { ...NEWER, [CONNECTED]: "", 'causeway_peer_state{peer="north",state="left"}': always(1) },
  },
  {
    title: "all replicas are down",
    series: DOWN,
    fires: ["DaemonDown", 3, "No daemon of cluster east answers Prometheus"],
  },
  {
    title: "all pods are deleted",
    series: GONE,
    fires: ["Absent", 3, "No daemon of cluster east is scraped"],
  },
  {
    title: "three services have no endpoints",
    series: {
      'causeway_imports{state="nothing_ready",type="Headless"}': always(1),
      'causeway_imports{state="nothing_ready",type="ClusterSetIP"}': always(2),
      ...problem("NothingReady", "critical"),
    },
    fires: ["ServiceHasNobody", 2, "Imported services without an endpoint that clients can use: 3"],
  },
  {
    title: "a service depends on a drained cluster",
    series: { 'causeway_import_traffic{to="last_resort"}': always(1), ...problem("LastResort", "warning") },
    fires: ["OnLastResort", 8, "Imported services that have only last-resort endpoints: 1"],
  },
  {
    title: "endpoints fail their probes",
    series: { 'causeway_import_endpoints_left_out{peer="north"}': always(2) },
    fires: [
      "EndpointsLeftOut",
      10,
      "Ready endpoints of cluster north that do not answer probes from here: 2",
      { peer: "north" },
    ],
  },
  {
    title: "a named service has no endpoints",
    series: {
      'causeway_imports{state="nothing_ready",type="Headless"}': always(1),
      ...cartIs("nothing_ready"),
    },
    fires: ["ServiceHasNobody", 2, "Service shop/cart has no endpoint that clients can use", CART],
  },
  {
    title: "a named service is on its last resort",
    series: { 'causeway_import_traffic{to="last_resort"}': always(1), ...cartIs("last_resort") },
    fires: ["OnLastResort", 8, "Service shop/cart has only last-resort endpoints", CART],
  },
  {
    title: "endpoints of a named service fail their probes",
    series: {
      'causeway_import_endpoints_left_out{peer="north"}': always(2),
      ...cartIs("endpoints_left_out", ',peer="north"', 2),
    },
    fires: [
      "EndpointsLeftOut",
      10,
      "Ready endpoints of shop/cart in cluster north that do not answer probes from here: 2",
      { ...CART, peer: "north" },
    ],
  },
  {
    title: "a named service has a critical problem",
    series: { ...problem("TermTied", "critical"), ...cartIs("critical", ',code="TermTied"') },
    fires: [
      "Problem",
      2,
      "The daemon reports the critical problem TermTied of shop/cart",
      { ...CART, code: "TermTied" },
    ],
  },
  {
    title: "a named service has a warning",
    series: { ...problem("NoService", "warning"), ...cartIs("warning", ',code="NoService"') },
    fires: [
      "Warning",
      60,
      "The daemon has reported NoService of shop/cart for an hour",
      { ...CART, code: "NoService" },
    ],
  },
  {
    title: "a service runs on its standby",
    series: { causeway_imports_failed_over: always(1), ...cartIs("failed_over") },
    fires: ["ServiceFailedOver", 60, "Service shop/cart has used a later tier for an hour", CART],
  },
  {
    title: "services without a series of their own run on their standby",
    series: { causeway_imports_failed_over: always(3) },
    fires: ["ServiceFailedOver", 60, "Imported services that have used a later tier for an hour: 3"],
  },
  {
    title: "the only cluster of a service is lost",
    series: {
      'causeway_import_traffic{to="last_resort"}': always(1),
      ...problem("NoReachableEndpoint", "critical"),
      ...cartIs("last_resort"),
      ...cartIs("critical", ',code="NoReachableEndpoint"'),
    },
    fires: [
      "Problem",
      2,
      "The daemon reports the critical problem NoReachableEndpoint of shop/cart",
      { ...CART, code: "NoReachableEndpoint" },
    ],
  },
  { title: "a service is drained", minutes: STEPS, series: cartIs("drained") },
  {
    title: "no replica is the leader",
    series: { causeway_sequencer: always(0), ...problem("NoSequencer", "critical") },
    fires: ["NoSequencer", 1, "No replica writes to the Kubernetes API"],
  },
  {
    title: "writes wait",
    series: { 'causeway_queue_oldest_age_seconds{queue="imports"}': always(61) },
    fires: ["ApiBehind", 5, "Writes to the Kubernetes API wait for 1m 1s", { queue: "imports" }],
  },
  {
    title: "writes time out",
    series: { [FAILED_WRITES]: perSecond(2) },
    fires: [
      "ApiWritesFail",
      11,
      "More than 10 % of the writes of services fail or time out",
      { kind: "services" },
    ],
  },
  {
    title: "the API server is down",
    series: {
      [FAILED_WRITES]: perSecond(2),
      causeway_api_available: always(0),
      ...problem("ApiUnavailable", "critical"),
    },
    fires: [
      "Problem",
      2,
      "The daemon reports the critical problem ApiUnavailable",
      { code: "ApiUnavailable" },
    ],
  },
  {
    title: "the cluster is isolated",
    series: { causeway_isolated: always(1), ...problem("Isolated", "warning") },
    fires: ["Isolated", 2, "At most half of the clusterset is reachable from here"],
  },
  {
    title: "a peer is unreachable",
    minutes: STEPS,
    series: {
      [CONNECTED]: "",
      'causeway_peer_state{peer="north",state="unreachable"}': always(1),
      ...problem("PeerSilent", "warning"),
    },
    fires: ["PeerSilent", 2, "Cluster north is unreachable", { peer: "north" }],
  },
  {
    title: "a peer acknowledges nothing",
    series: { 'causeway_peer_lag_seconds{peer="north"}': always(31) },
    fires: ["PeerLags", 5, "Cluster north is behind by 31s", { peer: "north" }],
  },
  {
    title: "changes arrive late",
    series: histogram("causeway_propagation_duration_seconds", 5, 10),
    fires: ["PropagationSlow", 11, "1 % of changes take longer than 9.95s to reach other clusters"],
  },
  {
    title: "the only peer has another minor version, with markup in it",
    series: NEWER,
    stepMinutes: 30,
    fires: ["VersionSkew", 1_440, "The clusterset has run 2 minor versions of Causeway for a day"],
  },
  {
    title: "the cluster's DNS has lost its block",
    series: problem("ClusterDnsNotForwarding", "critical"),
    fires: ["DnsNotForwarded", 1, "The cluster's DNS does not forward clusterset.local to the daemon"],
  },
  {
    title: "the path to a peer's pods is broken",
    series: problem("PathBroken", "critical"),
    fires: ["PathBroken", 2, "Clusters that receive traffic, but whose pods can no longer be reached: 1"],
  },
  {
    title: "DNS of one replica does not answer",
    series: { causeway_dns_self_check: always(0), ...problem("DnsSelfCheckFailed", "critical") },
    isOneReplica: true,
    fires: ["DnsDown", 1, "A daemon's DNS server does not answer its own test query", { pod: "a" }],
  },
  {
    title: "2 % of queries fail",
    series: { 'causeway_dns_requests_total{rcode="SERVFAIL"}': perSecond(2) },
    fires: ["DnsFails", 6, "More than 1 % of DNS answers are SERVFAIL"],
  },
  {
    title: "queries are dropped",
    series: { 'causeway_dns_dropped_total{reason="malformed"}': perSecond(5) },
    fires: ["DnsDrops", 6, "DNS queries get no answer (malformed)", { reason: "malformed" }],
  },
  {
    title: "DNS is slow",
    series: histogram("causeway_dns_request_duration_seconds", 0.01, 0.02),
    fires: ["DnsSlow", 11, "1 % of DNS answers take longer than 19.9ms"],
  },
  {
    title: "the certificate has less than a day left",
    minutes: STEPS,
    series: { [CERTIFICATE]: always(DAY + 60), ...problem("CertificateExpires", "critical") },
    fires: ["CertificateEnds", 2, "This cluster's certificate expires in 23h 59m 0s"],
  },
  {
    title: "the certificate has expired",
    series: { [CERTIFICATE]: `_ ${always(0)}` },
    fires: ["CertificateEnds", 1, "This cluster's certificate has expired"],
  },
  {
    title: "the certificate has less than a week left",
    series: { [CERTIFICATE]: always(7 * DAY) },
    fires: [
      "CertificateNotRenewed",
      61,
      "This cluster's certificate was not renewed, and expires in 6d 22h 59m 0s",
    ],
  },
  {
    title: "the CA has less than 60 days left",
    series: { causeway_ca_expiry_timestamp_seconds: always(60 * DAY) },
    fires: ["CaExpires", 61, "This cluster's CA expires in 59d 22h 59m 0s"],
  },
  {
    title: "the trust bundle of a member expires",
    series: problem("TrustBundleExpires", "warning"),
    fires: ["TrustBundleExpires", 5, "Members whose trusted CA expires soon, or has expired: 1"],
  },
  {
    title: "two clusters have the same id",
    series: problem("DuplicateClusterId", "critical"),
    fires: [
      "Problem",
      2,
      "The daemon reports the critical problem DuplicateClusterId",
      { code: "DuplicateClusterId" },
    ],
  },
  {
    title: "an import is refused",
    series: problem("NoService", "warning"),
    fires: ["Warning", 60, "The daemon has reported NoService for an hour", { code: "NoService" }],
  },
];
