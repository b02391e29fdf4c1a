# Bootstrap file for a plain Envoy. It sends HTTP requests from 127.0.0.1:8080 to port 80 of the imported service shop/orders.
node: {id: envoy, cluster: envoy}
dynamic_resources:
  ads_config:
    api_type: GRPC
    grpc_services: [{envoy_grpc: {cluster_name: causeway}}]
static_resources:
  clusters:
    - name: causeway
      type: STRICT_DNS
      load_assignment:
        cluster_name: causeway
        endpoints:
          - lb_endpoints:
              - endpoint:
                  address:
                    socket_address: {address: causeway-xds.causeway-system.svc.cluster.local, port_value: 7302}
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config:
            # Without these pings, Envoy never notices that its replica has lost power, and gets no further changes.
            http2_protocol_options: {connection_keepalive: {interval: 10s, timeout: 5s}}
    - name: orders
      type: EDS
      eds_cluster_config:
        service_name: orders.shop.svc.clusterset.local:80
        eds_config: {ads: {}}
      connect_timeout: 1s
      # Without this, Envoy ignores the weights of the clusters.
      common_lb_config: {locality_weighted_lb_config: {}}
      # Lets Envoy use the reserve while no daemon runs. Only failed connections eject a pod, and its error responses do not.
      outlier_detection:
        split_external_local_origin_errors: true
        enforcing_consecutive_5xx: 0
        enforcing_success_rate: 0
        enforcing_local_origin_success_rate: 0
        max_ejection_percent: 100
      # TCP_USER_TIMEOUT closes a dead connection after 10 s. While Envoy uses an open HTTP/2 connection, it does not eject that pod.
      upstream_bind_config:
        socket_options: [{level: 6, name: 18, int_value: 10000}]
      # Envoy uses the protocol of its client: HTTP/1.1, or HTTP/2 as for gRPC.
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          use_downstream_protocol_config: {http_protocol_options: {}, http2_protocol_options: {}}
  listeners:
    - address:
        socket_address: {address: 127.0.0.1, port_value: 8080}
      filter_chains:
        - filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: orders
                route_config:
                  virtual_hosts:
                    - name: orders
                      domains: ["*"]
                      routes: [{match: {prefix: /}, route: {cluster: orders}}]
                http_filters:
                  - name: router
                    typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
