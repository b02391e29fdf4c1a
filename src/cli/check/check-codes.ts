/** The meanings of the codes that only `check` prints. The codes of the daemon's problems are in `problems/problem-help.ts`. */
export const CHECK_CODES: ReadonlyMap<string, string> = new Map([
  ["ApiAccess", "A pod of Causeway cannot reach the API server, for example because of a NetworkPolicy"],
  ["CaExpiresSoon", "The CA of this cluster expires within 60 days"],
  [
    "CertificateController",
    "The controller that renews this cluster's certificate is missing, or a pod of it does not run",
  ],
  ["CertificateExpiresSoon", "The certificate of this cluster expires within seven days"],
  [
    "ClassicKubeDns",
    "kube-dns ignores the pods that Causeway adds to a headless Service, or lacks a node cache",
  ],
  [
    "ClusterDns",
    "The cluster's DNS server does not forward to the daemon, or no query has confirmed that it does",
  ],
  [
    "ClusterDnsOutdated",
    "The cluster's DNS server forwards to the daemon, but its block in the Corefile is outdated",
  ],
  ["Crds", "CRDs that the daemon needs are missing or outdated"],
  [
    "DaemonAccess",
    "Another cluster's health check does not reach the daemon, and a NetworkPolicy may block it",
  ],
  ["DisruptionBudget", "The daemon's PodDisruptionBudget does not fit the number of nodes or replicas"],
  ["DnsServer", "Service causeway-dns does not answer"],
  ["Drained", "A cluster is drained, so its pods are only a last resort"],
  [
    "GatewayRoute",
    "A route of Gateway API has a backend that its controller cannot use, or that may not fail over",
  ],
  ["KubernetesVersion", "This version of Kubernetes is too old"],
  ["MemberNotAccepted", "A ClusterSetMember has a setting that the daemon does not apply"],
  ["MemberNotJoined", "No cluster with the name of a ClusterSetMember has joined"],
  ["NodeAgent", "The node agent is not ready on all nodes, or cannot work with this data plane or kernel"],
  ["NoStatus", "The daemon's status could not be read"],
  ["NotChecked", "A check could not run, for example because you lack a permission"],
  ["NotImportedEverywhere", "Some clusters do not report that they import this service"],
  ["OutsideAnswersDiffer", "The name servers of two clusters give different answers to outside clients"],
  ["PathNotChecked", "The health check has not tested whether this cluster reaches the pods of a peer"],
  ["Peers", "This cluster has not joined any other"],
  [
    "PublicLoadBalancer",
    "A load balancer of Causeway has a public address. This is a warning if its Service requests an internal one",
  ],
  ["Replicas", "A replica of the daemon is missing, is not ready, or has run out of memory"],
  ["ReverseRanges", "Forwarded reverse ranges hide names that a Service with the mode all-pods may need"],
  ["Services", "Some exports are not reported as imported by all clusters"],
  ["Witnesses", "Some nodes with exported pods have no witness that responds"],
]);
