# Metrics and alerts for the Prometheus operator. Without the operator, use the `spec` of the PrometheusRule as a rule file.
# The operator of kube-prometheus-stack loads only objects with the label `release`: set it to the name of its Helm release, or delete
# it if your operator selects all objects. If one Prometheus scrapes several clusters, add a label `cluster` to all series, as an
# external label or by relabelling. To make each runbook_url a link, put the address of your copy of this repository before it.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: causeway
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway
    release: NAME_OF_HELM_RELEASE
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway
  podMetricsEndpoints:
    - port: http
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: causeway
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway
    release: NAME_OF_HELM_RELEASE
spec:
  groups:
    - name: causeway
      rules:
        # One series for each service that causeway_service_state names. After `or`, these are subtracted from each replica's counts,
        # which gives one series for the rest: the gauge has at most 500 series.
        - record: causeway:state:current
          expr: |
            max by (cluster, state, code, peer, service_namespace, service_name) (causeway_service_state{state!~"drained|moved"})
              or max by (cluster, state, code, peer) (sum by (cluster, state, code, peer, job, pod, instance) (
                causeway_imports{state="nothing_ready"}
                  or label_replace(causeway_import_traffic{to="last_resort"}, "state", "last_resort", "", "")
                  or label_replace(causeway_imports_failed_over, "state", "failed_over", "", "")
                  or label_replace(causeway_import_endpoints_left_out, "state", "endpoints_left_out", "", "")
                  or label_replace(
                    causeway_problems{severity="critical", code!~"NothingReady|PathBroken|NoSequencer|DnsSelfCheckFailed|ClusterDnsNotForwarding|CertificateExpires"}
                      or causeway_problems{severity="warning", code!~"Isolated|LastResort|OnlyTerminating|PeerSilent|PeerLags|TrustBundleExpires"},
                    "state", "$1", "severity", "(.*)"
                  )
                  or -causeway_service_state
              )) > 0
        # A service that flaps must not reset `for`. If it had a state for more than 90 s of the last 10 minutes, it keeps that state
        # for 3 minutes. Unlike `keep_firing_for`, this also works before the alert fires.
        - record: causeway:state:sustained
          expr: |
            causeway:state:current
              or max_over_time(causeway:state:current[3m])
                and count_over_time(causeway:state:current{service_name!=""}[10m:15s]) > 6
        - alert: CausewayServiceHasNobody
          expr: max without (state) (causeway:state:sustained{state="nothing_ready"})
          for: 2m
          labels: { severity: critical, namespace: "{{ $labels.service_namespace }}" }
          annotations:
            summary: "{{ if $labels.service_name }}Service {{ $labels.service_namespace }}/{{ $labels.service_name }} has no endpoint that clients can use{{ else }}Imported services without an endpoint that clients can use: {{ $value }}{{ end }}"
            description: New connections fail, or did so in the last minutes. `kubectl causeway status` names each service and the reason.
            runbook_url: deploy/runbooks/services/CausewayServiceHasNobody.md
        - alert: CausewayOnLastResort
          expr: |
            max without (state) (causeway:state:sustained{state="last_resort"})
              unless on (cluster, service_namespace, service_name) causeway:state:sustained{code="NoReachableEndpoint"}
          for: 8m
          labels: { severity: warning, namespace: "{{ $labels.service_namespace }}" }
          annotations:
            summary: "{{ if $labels.service_name }}Service {{ $labels.service_namespace }}/{{ $labels.service_name }} has only last-resort endpoints{{ else }}Imported services that have only last-resort endpoints: {{ $value }}{{ end }}"
            description: No other endpoints can be used for at least one port. For example, these are terminating or not ready, or their clusters are unreachable, drained or recovering from failures. `kubectl causeway status` names each service and the reason.
            runbook_url: deploy/runbooks/services/CausewayOnLastResort.md
        - alert: CausewayServiceFailedOver
          expr: max without (state) (causeway:state:sustained{state="failed_over"})
          for: 1h
          labels: { severity: warning, namespace: "{{ $labels.service_namespace }}" }
          annotations:
            summary: "{{ if $labels.service_name }}Service {{ $labels.service_namespace }}/{{ $labels.service_name }} has used a later tier for an hour{{ else }}Imported services that have used a later tier for an hour: {{ $value }}{{ end }}"
            description: An earlier tier exports it and is not drained, but gets no new connections for at least one port. The service may have no standby left. `kubectl causeway explain NAMESPACE/SERVICE` gives the reason.
            runbook_url: deploy/runbooks/services/CausewayServiceFailedOver.md
        - alert: CausewayEndpointsLeftOut
          expr: max without (state) (causeway:state:sustained{state="endpoints_left_out"})
          for: 10m
          labels: { severity: warning, namespace: "{{ $labels.service_namespace }}" }
          annotations:
            summary: "Ready endpoints of {{ if $labels.service_name }}{{ $labels.service_namespace }}/{{ $labels.service_name }} in {{ end }}cluster {{ $labels.peer }} that do not answer probes from here: {{ $value }}"
            description: New connections go to other endpoints; open ones stay. Possible causes are a node without network, a NetworkPolicy and a pod that hangs; `kubectl causeway explain NAMESPACE/SERVICE` names the endpoints.
            runbook_url: deploy/runbooks/services/CausewayEndpointsLeftOut.md
        - alert: CausewayDaemonDown
          expr: sum by (cluster) (up{job=~".*causeway.*"}) == 0
          for: 2m
          labels: { severity: critical }
          annotations:
            summary: No daemon of {{ if $labels.cluster }}cluster {{ $labels.cluster }}{{ else }}this cluster{{ end }} answers Prometheus
            description: The daemons are down, or only the scrape fails. Without a daemon, the cluster has only cached DNS answers, and keeps sending traffic to other clusters that fail. Run `kubectl -n causeway-system get pods`.
            runbook_url: deploy/runbooks/daemon/CausewayDaemonDown.md
        - alert: CausewayAbsent
          expr: |
            absent(causeway_build_info) unless on () up{job=~".*causeway.*"}
              or group by (cluster) (present_over_time(causeway_build_info[1d]))
                unless on (cluster) (causeway_build_info or up{job=~".*causeway.*"})
          for: 2m
          labels: { severity: critical }
          annotations:
            summary: No daemon of {{ if $labels.cluster }}cluster {{ $labels.cluster }}{{ else }}this cluster{{ end }} is scraped
            description: Its pods or its PodMonitor are missing. Without a daemon, the cluster has only cached DNS answers, and keeps sending traffic to other clusters that fail. Run `kubectl -n causeway-system get pods`. If you removed the cluster, silence this alert for a day.
            runbook_url: deploy/runbooks/daemon/CausewayAbsent.md
        - alert: CausewayNoSequencer
          expr: sum by (cluster) (causeway_sequencer) == 0
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: No replica writes to the Kubernetes API
            description: No scraped replica is the leader. Without a leader, other clusters get no changes from here, and EndpointSlices here are not updated; DNS and existing objects stay. `kubectl causeway status` shows the cause, usually the API server or missing permissions.
            runbook_url: deploy/runbooks/daemon/CausewayNoSequencer.md
        - alert: CausewayApiBehind
          expr: max by (cluster, queue) (causeway_queue_oldest_age_seconds) > 60
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: Writes to the Kubernetes API wait for {{ $value | humanizeDuration }}
            description: New services and failover may be late. Usually, the API server or an admission webhook is slow.
            runbook_url: deploy/runbooks/daemon/CausewayApiBehind.md
        - alert: CausewayApiWritesFail
          expr: |
            sum by (cluster, kind) (rate(causeway_api_writes_total{code=~"none|429|5.."}[5m]))
              > 0.1 * sum by (cluster, kind) (rate(causeway_api_writes_total[5m]))
              unless on (cluster) causeway_api_available == 0
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: More than 10 % of the writes of {{ $labels.kind }} fail or time out
            description: These objects may be outdated, although the API server answers other requests. The daemon's log has the error.
            runbook_url: deploy/runbooks/daemon/CausewayApiWritesFail.md
        - alert: CausewayWatchdog
          expr: vector(1)
          # With `info`, kube-prometheus would inhibit this alert while no other one fires.
          labels: { severity: none }
          annotations:
            summary: The alerts of Causeway are evaluated
            description: This alert always fires. Send it to a receiver that reports its absence, or drop it.
            runbook_url: deploy/runbooks/daemon/CausewayWatchdog.md
        - alert: CausewayPathBroken
          expr: max by (cluster) (causeway_problems{code="PathBroken"}) > 0
          for: 2m
          labels: { severity: critical }
          annotations:
            summary: "Clusters that receive traffic, but whose pods can no longer be reached: {{ $value }}"
            description: The daemon's connections to their pods fail, so those of clients probably fail too. `kubectl causeway status` names each cluster and the addresses that were tried. Check routes, firewalls, security groups and NetworkPolicies between the pods.
            runbook_url: deploy/runbooks/peers/CausewayPathBroken.md
        - alert: CausewayIsolated
          expr: max by (cluster) (causeway_isolated) == 1
          for: 2m
          labels: { severity: warning }
          annotations:
            summary: At most half of the clusterset is reachable from here
            description: No changes arrive from the unreachable clusters. Check the network and the certificate of this cluster first; `kubectl get clustersetmembers.causeway.dev` shows when it began.
            runbook_url: deploy/runbooks/peers/CausewayIsolated.md
        - alert: CausewayPeerSilent
          expr: max by (cluster, peer) (causeway_peer_state{state="unreachable"}) == 1
          # The alerts of the peer's path and services wait equally long, so that one notification has the cause and its effects.
          for: 2m
          labels: { severity: warning }
          annotations:
            summary: Cluster {{ $labels.peer }} is unreachable
            description: Its daemon is silent, but its pods may still receive traffic, for example while they respond to the health check. Before you restart them, run `kubectl causeway explain NAMESPACE/SERVICE`. `kubectl causeway status` shows the cause and the last connection error.
            runbook_url: deploy/runbooks/peers/CausewayPeerSilent.md
        - alert: CausewayPeerLags
          expr: max by (cluster, peer) (causeway_peer_lag_seconds) > 30
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: Cluster {{ $labels.peer }} is behind by {{ $value | humanizeDuration }}
            description: It has not acknowledged changes from here, and may route traffic by old data. Check the CPU of its daemon and the network between the clusters.
            runbook_url: deploy/runbooks/peers/CausewayPeerLags.md
        - alert: CausewayPropagationSlow
          expr: histogram_quantile(0.99, sum by (cluster, le) (rate(causeway_propagation_duration_seconds_bucket[5m]))) > 5
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: 1 % of changes take longer than {{ $value | humanizeDuration }} to reach other clusters
            description: For that time, other clusters can send traffic to pods that are gone. Check the CPU of the daemons and the network between them.
            runbook_url: deploy/runbooks/peers/CausewayPropagationSlow.md
        - alert: CausewayVersionSkew
          expr: |
            count by (cluster) (group by (cluster, minor) (label_replace(
              causeway_build_info or (causeway_peer_info unless on (cluster, peer) causeway_peer_state{state=~"left|revoked"}),
              "minor", "$1", "version", "([0-9]+[.][0-9]+).*"
            ))) > 1
          for: 1d
          labels: { severity: info }
          annotations:
            summary: The clusterset has run {{ $value }} minor versions of Causeway for a day
            description: An upgrade was probably not finished. `kubectl causeway status` shows the version of each cluster.
            runbook_url: deploy/runbooks/peers/CausewayVersionSkew.md
        - alert: CausewayDnsNotForwarded
          expr: max by (cluster) (causeway_problems{code="ClusterDnsNotForwarding"}) > 0
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: The cluster's DNS does not forward clusterset.local to the daemon
            description: Pods cannot resolve the names of imported services. `kubectl causeway check --fix dns` shows what is missing, and repairs it.
            runbook_url: deploy/runbooks/dns/CausewayDnsNotForwarded.md
        - alert: CausewayDnsDown
          expr: min by (cluster, pod, instance) (causeway_dns_self_check) == 0
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: A daemon's DNS server does not answer its own test query
            description: Queries to this replica probably fail too. /readyz shows the error.
            runbook_url: deploy/runbooks/dns/CausewayDnsDown.md
        - alert: CausewayDnsFails
          expr: |
            sum by (cluster) (rate(causeway_dns_requests_total{rcode="SERVFAIL"}[5m]))
              > 0.01 * sum by (cluster) (rate(causeway_dns_requests_total[5m]))
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: More than 1 % of DNS answers are SERVFAIL
            description: Usually, the daemon has not yet read all objects from the API server, or there is not enough memory for all answers (causeway_dns_unplaced_services).
            runbook_url: deploy/runbooks/dns/CausewayDnsFails.md
        - alert: CausewayDnsDrops
          expr: sum by (cluster, reason) (rate(causeway_dns_dropped_total[5m])) > 1
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: DNS queries get no answer ({{ $labels.reason }})
            description: Usually, a client sends more queries than are accepted, or invalid ones. If a thread is always busy (causeway_dns_busy_seconds_total), give it a processor of its own, or add threads (dns.workers).
            runbook_url: deploy/runbooks/dns/CausewayDnsDrops.md
        - alert: CausewayDnsSlow
          expr: |
            histogram_quantile(0.99, sum by (cluster, le) (rate(causeway_dns_request_duration_seconds_bucket[5m]))) > 0.01
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: 1 % of DNS answers take longer than {{ $value | humanizeDuration }}
            description: The daemon probably waits for a processor; raise its CPU request, or remove the limit.
            runbook_url: deploy/runbooks/dns/CausewayDnsSlow.md
        - alert: CausewayCertificateEnds
          expr: min by (cluster) (causeway_cert_expiry_timestamp_seconds) - time() < 86400
          labels: { severity: critical }
          annotations:
            summary: This cluster's certificate {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}
            description: The daemon has no renewed one. Once it has expired, other clusters receive no changes from here, and treat this cluster as unreachable.
            runbook_url: deploy/runbooks/certificates/CausewayCertificateEnds.md
        - alert: CausewayCertificateNotRenewed
          expr: (min by (cluster) (causeway_cert_expiry_timestamp_seconds) - time() < 7 * 86400) >= 86400
          for: 1h
          labels: { severity: warning }
          annotations:
            summary: This cluster's certificate was not renewed, and expires in {{ $value | humanizeDuration }}
            description: Clients are not affected yet. Check the certificate controller or cert-manager.
            runbook_url: deploy/runbooks/certificates/CausewayCertificateNotRenewed.md
        - alert: CausewayCaExpires
          expr: min by (cluster) (causeway_ca_expiry_timestamp_seconds) - time() < 60 * 86400
          for: 1h
          labels: { severity: warning }
          annotations:
            summary: This cluster's CA {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}
            description: Other clusters refuse the certificates of an expired CA. Each of them must accept the new CA by `kubectl causeway join --contexts HERE,PEER`, also if it keeps its key.
            runbook_url: deploy/runbooks/certificates/CausewayCaExpires.md
        - alert: CausewayTrustBundleExpires
          expr: max by (cluster) (causeway_problems{code="TrustBundleExpires"}) > 0
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "Members whose trusted CA expires soon, or has expired: {{ $value }}"
            description: After the expiry, this cluster refuses them. `kubectl causeway status` names them. Once they have renewed their CAs, run `kubectl causeway join --contexts HERE,PEER` again.
            runbook_url: deploy/runbooks/certificates/CausewayTrustBundleExpires.md
        - alert: CausewayProblem
          expr: max without (state) (causeway:state:sustained{state="critical"})
          for: 2m
          labels: { severity: critical, namespace: "{{ $labels.service_namespace }}" }
          annotations:
            summary: The daemon reports the critical problem {{ $labels.code }}{{ if $labels.service_name }} of {{ $labels.service_namespace }}/{{ $labels.service_name }}{{ end }}
            description: Run `kubectl causeway status` to see the cause. If the cluster's API server is down (ApiUnavailable), repair that first, and do not restart the daemon.
            runbook_url: deploy/runbooks/problems/CausewayProblem.md
        - alert: CausewayWarning
          expr: max without (state) (causeway:state:sustained{state="warning"})
          for: 1h
          labels: { severity: warning, namespace: "{{ $labels.service_namespace }}" }
          annotations:
            summary: The daemon has reported {{ $labels.code }}{{ if $labels.service_name }} of {{ $labels.service_namespace }}/{{ $labels.service_name }}{{ end }} for an hour
            description: Run `kubectl causeway status` to see the affected objects and the cause.
            runbook_url: deploy/runbooks/problems/CausewayWarning.md
