apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: serviceimports.multicluster.x-k8s.io
  labels:
    multicluster.x-k8s.io/release-version: v0.5.2
    multicluster.x-k8s.io/crd-schema-revision: "0"
spec:
  group: multicluster.x-k8s.io
  scope: Namespaced
  names:
    plural: serviceimports
    singular: serviceimport
    kind: ServiceImport
    listKind: ServiceImportList
    shortNames:
      - svcim
      - svcimport
  versions:
    - name: v1alpha1
      served: true
      storage: false
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Type
          type: string
          description: ClusterSetIP or Headless
          jsonPath: .spec.type
        - name: IP
          type: string
          description: Its virtual addresses in this cluster
          jsonPath: .spec.ips
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Available
          type: string
          description: Whether the import has an address and an endpoint that can be used
          jsonPath: .status.conditions[?(@.type=="EndpointsAvailable")].status
        - name: Message
          type: string
          description: Where the traffic goes, or why it cannot go anywhere
          jsonPath: .status.conditions[?(@.type=="EndpointsAvailable")].message
        - name: Details
          type: string
          description: Why the import is not ready, or what is left out of it
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          priority: 1
      schema:
        openAPIV3Schema:
          description: A service that at least one cluster of the clusterset exports, as this cluster can use it.
            Written by the controller alone.
          type: object
          properties:
            apiVersion:
              description: Group and version of this object.
              type: string
            kind:
              description: Kind of this object.
              type: string
            metadata:
              type: object
            spec:
              description: What the exporting clusters agree on; the oldest export decides where they do not.
              type: object
              required:
                - ports
                - type
              properties:
                type:
                  description: "ClusterSetIP: reached at the addresses in ips. Headless: its name resolves to the endpoints."
                  type: string
                  enum:
                    - ClusterSetIP
                    - Headless
                ips:
                  description: Virtual addresses of the service in this cluster, one per family. Empty for Headless.
                  type: array
                  maxItems: 2
                  items:
                    type: string
                ipFamilies:
                  description: Address families of the service, in the order of ips.
                  type: array
                  maxItems: 2
                  items:
                    description: IPv4 or IPv6.
                    type: string
                ports:
                  description: Ports of all exporters. A name or a protocol with number that clashes belongs to the oldest
                    export.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    description: A port that clients of the service connect to.
                    type: object
                    required:
                      - port
                    properties:
                      name:
                        description: A DNS label, unique in the service; EndpointSlices are joined by it. May be left out where there
                          is one port.
                        type: string
                      protocol:
                        description: TCP, UDP or SCTP; TCP where it is left out.
                        type: string
                      port:
                        description: Its number.
                        type: integer
                        format: int32
                      appProtocol:
                        description: "What is spoken on it: a name registered with IANA, or one with a domain as prefix such as
                          kubernetes.io/h2c."
                        type: string
                sessionAffinity:
                  description: None, or ClientIP to keep a client at one endpoint. Without effect on Headless.
                  type: string
                sessionAffinityConfig:
                  description: Details of the session affinity.
                  type: object
                  properties:
                    clientIP:
                      description: Details of affinity by client address.
                      type: object
                      properties:
                        timeoutSeconds:
                          description: "For how long a silent client is remembered: 1 to 86400 s, 10800 s where it is left out."
                          type: integer
                          format: int32
                internalTrafficPolicy:
                  description: "Cluster: every endpoint may be used. Local: only those on the client's own node."
                  type: string
                trafficDistribution:
                  description: A preference for nearer endpoints such as PreferClose, as the exported Service has it. A hint.
                  type: string
            status:
              description: Where the service comes from and whether it can be used here.
              type: object
              properties:
                endpointSliceObjects:
                  description: Whether EndpointSlices of the exporting clusters are in this namespace.
                  type: string
                  enum:
                    - Present
                    - Absent
                clusters:
                  description: The exporting clusters.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - cluster
                  items:
                    description: An exporting cluster.
                    type: object
                    required:
                      - cluster
                    properties:
                      cluster:
                        description: Its cluster id.
                        type: string
                conditions:
                  description: Ready. Causeway adds EndpointsAvailable.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    description: One aspect of the state, with the time and the reason of its last change.
                    type: object
                    required:
                      - lastTransitionTime
                      - message
                      - reason
                      - status
                      - type
                    properties:
                      type:
                        description: Which aspect; prefixed by a domain where it is not one of the kind's own.
                        type: string
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      status:
                        description: Whether it holds.
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      reason:
                        description: Why, as one word for programs. Several reasons are joined by commas.
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        description: Why, for people. May be empty.
                        type: string
                        maxLength: 32768
                      lastTransitionTime:
                        description: When status last changed.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: The metadata.generation that was looked at.
                        type: integer
                        format: int64
                        minimum: 0
    - name: v1beta1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Type
          type: string
          description: ClusterSetIP or Headless
          jsonPath: .spec.type
        - name: IP
          type: string
          description: Its virtual addresses in this cluster
          jsonPath: .spec.ips
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Available
          type: string
          description: Whether the import has an address and an endpoint that can be used
          jsonPath: .status.conditions[?(@.type=="EndpointsAvailable")].status
        - name: Message
          type: string
          description: Where the traffic goes, or why it cannot go anywhere
          jsonPath: .status.conditions[?(@.type=="EndpointsAvailable")].message
        - name: Details
          type: string
          description: Why the import is not ready, or what is left out of it
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          priority: 1
      schema:
        openAPIV3Schema:
          description: A service that at least one cluster of the clusterset exports, as this cluster can use it.
            Written by the controller alone.
          type: object
          properties:
            apiVersion:
              description: Group and version of this object.
              type: string
            kind:
              description: Kind of this object.
              type: string
            metadata:
              type: object
            spec:
              description: What the exporting clusters agree on; the oldest export decides where they do not.
              type: object
              required:
                - ports
                - type
              properties:
                type:
                  description: "ClusterSetIP: reached at the addresses in ips. Headless: its name resolves to the endpoints."
                  type: string
                  enum:
                    - ClusterSetIP
                    - Headless
                ips:
                  description: Virtual addresses of the service in this cluster, one per family. Empty for Headless.
                  type: array
                  maxItems: 2
                  items:
                    type: string
                ipFamilies:
                  description: Address families of the service, in the order of ips.
                  type: array
                  maxItems: 2
                  items:
                    description: IPv4 or IPv6.
                    type: string
                ports:
                  description: Ports of all exporters. A name or a protocol with number that clashes belongs to the oldest
                    export.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    description: A port that clients of the service connect to.
                    type: object
                    required:
                      - port
                    properties:
                      name:
                        description: A DNS label, unique in the service; EndpointSlices are joined by it. May be left out where there
                          is one port.
                        type: string
                      protocol:
                        description: TCP, UDP or SCTP; TCP where it is left out.
                        type: string
                      port:
                        description: Its number.
                        type: integer
                        format: int32
                      appProtocol:
                        description: "What is spoken on it: a name registered with IANA, or one with a domain as prefix such as
                          kubernetes.io/h2c."
                        type: string
                sessionAffinity:
                  description: None, or ClientIP to keep a client at one endpoint. Without effect on Headless.
                  type: string
                sessionAffinityConfig:
                  description: Details of the session affinity.
                  type: object
                  properties:
                    clientIP:
                      description: Details of affinity by client address.
                      type: object
                      properties:
                        timeoutSeconds:
                          description: "For how long a silent client is remembered: 1 to 86400 s, 10800 s where it is left out."
                          type: integer
                          format: int32
                internalTrafficPolicy:
                  description: "Cluster: every endpoint may be used. Local: only those on the client's own node."
                  type: string
                trafficDistribution:
                  description: A preference for nearer endpoints such as PreferClose, as the exported Service has it. A hint.
                  type: string
            status:
              description: Where the service comes from and whether it can be used here.
              type: object
              properties:
                endpointSliceObjects:
                  description: Whether EndpointSlices of the exporting clusters are in this namespace.
                  type: string
                  enum:
                    - Present
                    - Absent
                clusters:
                  description: The exporting clusters.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - cluster
                  items:
                    description: An exporting cluster.
                    type: object
                    required:
                      - cluster
                    properties:
                      cluster:
                        description: Its cluster id.
                        type: string
                conditions:
                  description: Ready. Causeway adds EndpointsAvailable.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    description: One aspect of the state, with the time and the reason of its last change.
                    type: object
                    required:
                      - lastTransitionTime
                      - message
                      - reason
                      - status
                      - type
                    properties:
                      type:
                        description: Which aspect; prefixed by a domain where it is not one of the kind's own.
                        type: string
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      status:
                        description: Whether it holds.
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      reason:
                        description: Why, as one word for programs. Several reasons are joined by commas.
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        description: Why, for people. May be empty.
                        type: string
                        maxLength: 32768
                      lastTransitionTime:
                        description: When status last changed.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: The metadata.generation that was looked at.
                        type: integer
                        format: int64
                        minimum: 0
