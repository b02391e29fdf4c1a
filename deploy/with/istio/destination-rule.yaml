# Sidecars prefer endpoints in their own zone, then in their region. Istio does this only for hosts with outlier detection.
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata:
  name: orders-clusterset
  namespace: shop
spec:
  host: orders.shop.svc.clusterset.local
  trafficPolicy:
    loadBalancer:
      localityLbSetting:
        # Set this to false if the weights of a FailoverPolicy shall decide.
        enabled: true
    outlierDetection:
      consecutive5xxErrors: 5
      # The default of 10 % is too low to eject a whole cluster.
      maxEjectionPercent: 100
      # If all endpoints are ejected, sidecars use them anyway. With the default of 0, every request would fail.
      minHealthPercent: 1
