# Sidecars use mutual TLS for all endpoints of the attached Service orders. Every pod behind it needs a sidecar.
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata:
  name: orders
  namespace: shop
spec:
  host: orders.shop.svc.cluster.local
  trafficPolicy:
    tls:
      mode: ISTIO_MUTUAL
      # The ServiceAccounts of the pods in all clusters. istiod knows only those of the local pods.
      subjectAltNames: [spiffe://cluster.local/ns/shop/sa/default]
