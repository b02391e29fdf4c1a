apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: failoverpolicies.causeway.dev
spec:
  group: causeway.dev
  scope: Namespaced
  names:
    plural: failoverpolicies
    singular: failoverpolicy
    kind: FailoverPolicy
    listKind: FailoverPolicyList
    shortNames:
      - fop
    categories:
      - causeway
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Target
          type: string
          description: The ServiceImport to which the policy applies, or the label selector that selects several
          jsonPath: .status.target
        - name: In-Effect
          type: string
          description: Whether the policy decides where traffic goes
          jsonPath: .status.conditions[?(@.type=="InEffect")].status
        - name: Active
          type: string
          description: Where the traffic goes now
          jsonPath: .status.active
        - name: Since
          type: date
          description: When the clusters that receive the traffic last changed
          jsonPath: .status.since
        - name: Reason
          type: string
          description: Why the policy is in effect or not, or its first setting without effect
          jsonPath: .status.conditions[?(@.type=="InEffect")].reason
        - name: Mode
          type: string
          description: Whether tiers share the traffic
          jsonPath: .spec.mode
          priority: 1
        - name: Services
          type: integer
          description: Number of services to which the policy applies
          jsonPath: .status.matched
          priority: 1
        - name: Message
          type: string
          description: The reason in words
          jsonPath: .status.conditions[?(@.type=="InEffect")].message
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: >-
            Defines to which clusters this cluster sends the traffic of imported services: in which order it prefers
            them, and which take over after a failure. Without a policy, every working endpoint of every undrained cluster
            receives traffic, unless it has failed recently.
          type: object
          required:
            - spec
          properties:
            apiVersion:
              description: API group and version of this object.
              type: string
            kind:
              description: Kind of this object.
              type: string
            metadata:
              type: object
            spec:
              description: The desired behaviour. It applies only to traffic that starts in this cluster.
              type: object
              required:
                - targetRef
              properties:
                targetRef:
                  description: >-
                    The ServiceImports in the namespace of the policy to which it applies: set either name or selector.
                    If several policies match a ServiceImport, one that names it has precedence over one that selects
                    it; otherwise the oldest applies.
                  type: object
                  properties:
                    group:
                      description: API group of the target. Always multicluster.x-k8s.io.
                      type: string
                      default: multicluster.x-k8s.io
                      enum:
                        - multicluster.x-k8s.io
                    kind:
                      description: Kind of the target. Always ServiceImport.
                      type: string
                      default: ServiceImport
                      enum:
                        - ServiceImport
                    name:
                      description: Name of a single ServiceImport.
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    selector:
                      description: >-
                        Selects ServiceImports by their labels. An empty selector selects all in the namespace.
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        matchLabels:
                          description: Labels that a ServiceImport must have, with exactly these values.
                          type: object
                          maxProperties: 32
                          additionalProperties:
                            type: string
                            maxLength: 63
                        matchExpressions:
                          description: Requirements for the labels. A ServiceImport must meet all of them.
                          type: array
                          maxItems: 32
                          x-kubernetes-list-type: atomic
                          items:
                            description: A requirement for one label.
                            type: object
                            required:
                              - key
                              - operator
                            properties:
                              key:
                                description: Key of the label.
                                type: string
                                minLength: 1
                                maxLength: 317
                              operator:
                                description: >-
                                  In and NotIn compare the value of the label with values. Exists and DoesNotExist check
                                  only for the key.
                                type: string
                                enum:
                                  - In
                                  - NotIn
                                  - Exists
                                  - DoesNotExist
                              values:
                                description: Values for In and NotIn.
                                type: array
                                maxItems: 64
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  maxLength: 63
                            x-kubernetes-validations:
                              - rule: "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)"
                                message: In and NotIn need values; Exists and DoesNotExist must have none
                  x-kubernetes-validations:
                    - rule: has(self.name) != has(self.selector)
                      message: set exactly one of name (one ServiceImport) and selector (all with these labels)
                tiers:
                  description: >-
                    Groups of clusters, the most preferred first. A cluster belongs to the first tier that matches it.
                    The default prefers this cluster, then its zone, then its region. Clusters that match no tier are
                    used as spec.after defines.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  default:
                    - type: OwnCluster
                    - type: SameZone
                    - type: SameRegion
                  items:
                    description: A group of clusters with the same preference.
                    type: object
                    required:
                      - type
                    properties:
                      type:
                        description: >-
                          How the tier matches clusters. OwnCluster: only this cluster. SameZone, SameRegion: clusters
                          in the same zone or region as this cluster, including itself. Clusters: by id. Regions: by
                          region. Labels: by the labels of their ClusterSetMembers.
                        type: string
                        enum:
                          - OwnCluster
                          - SameZone
                          - SameRegion
                          - Clusters
                          - Regions
                          - Labels
                      clusters:
                        description: >-
                          For type Clusters: the cluster ids. They have the same preference. To order them, use one tier
                          for each.
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          type: string
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?(\.[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?$
                      regions:
                        description: "For type Regions: names of regions, as causeway status shows them."
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          type: string
                          minLength: 1
                          maxLength: 63
                      selector:
                        description: >-
                          For type Labels: selects clusters by the labels of their ClusterSetMembers in this cluster.
                        type: object
                        x-kubernetes-map-type: atomic
                        properties:
                          matchLabels:
                            description: Labels that a ClusterSetMember must have, with exactly these values.
                            type: object
                            maxProperties: 32
                            additionalProperties:
                              type: string
                              maxLength: 63
                          matchExpressions:
                            description: Requirements for the labels. A ClusterSetMember must meet all of them.
                            type: array
                            maxItems: 32
                            x-kubernetes-list-type: atomic
                            items:
                              description: A requirement for one label.
                              type: object
                              required:
                                - key
                                - operator
                              properties:
                                key:
                                  description: Key of the label.
                                  type: string
                                  minLength: 1
                                  maxLength: 317
                                operator:
                                  description: >-
                                    In and NotIn compare the value of the label with values. Exists and DoesNotExist
                                    check only for the key.
                                  type: string
                                  enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                values:
                                  description: Values for In and NotIn.
                                  type: array
                                  maxItems: 64
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                    maxLength: 63
                              x-kubernetes-validations:
                                - rule: "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)"
                                  message: In and NotIn need values; Exists and DoesNotExist must have none
                    x-kubernetes-validations:
                      - rule: (self.type == 'Clusters') == (has(self.clusters) && size(self.clusters) > 0)
                        message: type Clusters needs at least one entry in clusters; other types must not have clusters
                      - rule: (self.type == 'Regions') == (has(self.regions) && size(self.regions) > 0)
                        message: type Regions needs at least one entry in regions; other types must not have regions
                      - rule: (self.type == 'Labels') == has(self.selector)
                        message: type Labels needs a selector; other types must not have one
                after:
                  description: >-
                    What happens to clusters that match no tier. Rest (default): they are used after all tiers, those
                    with the shortest round trip time first. Nothing: they never receive traffic, even if no other
                    endpoint is left.
                  type: string
                  default: Rest
                  enum:
                    - Rest
                    - Nothing
                mode:
                  description: >-
                    How traffic moves between tiers. Spill (default): a tier with too few ready endpoints shares its
                    traffic with the next one. ActivePassive: the first tier that has minReady ready endpoints receives
                    all new connections. Open connections do not move, so both tiers can be in use at once.
                  type: string
                  default: Spill
                  enum:
                    - Spill
                    - ActivePassive
                minReady:
                  description: >-
                    Minimum number of ready endpoints of a tier. Tiers with fewer are skipped, unless every tier has
                    fewer. Default: 1.
                  type: integer
                  format: int32
                  default: 1
                  minimum: 1
                  maximum: 10000
                overprovisioningPercent:
                  description: >-
                    For mode Spill: the highest load that a pod can carry, as a percentage of its usual load. With the
                    default of 140, a tier keeps all its traffic as long as at least 71 % (100/140) of its endpoints are
                    ready.
                  type: integer
                  format: int32
                  default: 140
                  minimum: 100
                  maximum: 1000
                panicPercent:
                  description: >-
                    In mode Spill, a recovered cluster can skip its hold when all tiers together cannot carry the
                    traffic. It does so if less than this percentage of its tier's endpoints is usable. The cluster must
                    have failed only once, and its tier must still have traffic. Failed clusters are never added.
                    Default: 50. 0 turns it off.
                  type: integer
                  format: int32
                  default: 50
                  minimum: 0
                  maximum: 100
                weights:
                  description: >-
                    Weights of clusters, compared with the other clusters of the same tier. They have precedence over
                    spec.weight of the ClusterSetMembers.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - cluster
                  items:
                    description: The weight of one cluster.
                    type: object
                    required:
                      - cluster
                      - weight
                    properties:
                      cluster:
                        description: Cluster id.
                        type: string
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?(\.[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?$
                      weight:
                        description: >-
                          Relative traffic of each endpoint of the cluster. Clusters that are not listed have the weight
                          of their ClusterSetMember, or 100. 0: the cluster is used only if no tier has another ready
                          endpoint.
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 1000
                reserve:
                  description: >-
                    Ready endpoints without traffic that take over as soon as no other endpoint is ready. The data plane
                    uses them at once, even while the daemon is not running.
                  type: object
                  default: {}
                  properties:
                    from:
                      description: >-
                        Which tiers provide the reserve. NextTier (default): the next tier that has ready endpoints.
                        AllTiers: all tiers. None: no tier; traffic moves only once the daemon has updated the
                        EndpointSlices.
                      type: string
                      default: NextTier
                      enum:
                        - NextTier
                        - AllTiers
                        - None
                    clusters:
                      description: >-
                        Limits the reserve to these clusters. Default: all clusters. Other clusters still receive
                        traffic once the daemon has updated the EndpointSlices. To exclude them permanently, list the
                        allowed clusters in tiers and set after: Nothing.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?(\.[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?$
                  x-kubernetes-validations:
                    - rule: self.from != 'None' || !has(self.clusters) || size(self.clusters) == 0
                      message: leave out clusters if from is None
                hold:
                  description: >-
                    How long a recovered cluster must stay healthy before it receives its normal traffic again. This
                    also applies to an endpoint that failed its probes. The time doubles with each recent failure.
                  type: object
                  default:
                    initialSeconds: 5
                    maxSeconds: 300
                  properties:
                    initialSeconds:
                      description: "Time after the first failure, in seconds. Default: 5."
                      type: integer
                      format: int32
                      default: 5
                      minimum: 0
                      maximum: 3600
                    maxSeconds:
                      description: "Maximum time after repeated failures, in seconds. Default: 300."
                      type: integer
                      format: int32
                      default: 300
                      minimum: 0
                      maximum: 86400
                    # The daemon applies the default, so that stored policies stay unchanged.
                    returnSeconds:
                      description: >-
                        If a tier recovers with fewer pods, its missing pods gradually stop counting over this many
                        seconds. The tier then receives all its traffic. With 0, deleted pods never count as expected
                        pods. Default: 600.
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 86400
                  x-kubernetes-validations:
                    - rule: self.maxSeconds >= self.initialSeconds
                      message: maxSeconds must be at least initialSeconds
                onIsolation:
                  description: >-
                    What happens while this cluster can reach no other cluster. PreferLocal (default): endpoints of
                    other clusters become the last resort, except those that respond to the health check (for up to
                    15 minutes) or pass probes. Freeze: traffic stays as it was before.
                  type: string
                  default: PreferLocal
                  enum:
                    - PreferLocal
                    - Freeze
                dns:
                  description: Settings for answers in which DNS itself selects or orders endpoints.
                  type: object
                  default: {}
                  properties:
                    headless:
                      description: >-
                        Addresses to which the name of a headless service resolves. All (default): those of all ready
                        endpoints. Nearest: only those of the tiers that receive traffic.
                      type: string
                      default: All
                      enum:
                        - All
                        - Nearest
                    srv:
                      description: >-
                        Priority of SRV records. Equal (default): all have the same. Tiered: the tiers that receive
                        traffic have priority 0, and the others follow in their order, so that clients which support SRV
                        fail over themselves.
                      type: string
                      default: Equal
                      enum:
                        - Equal
                        - Tiered
                    topology:
                      description: >-
                        Zone: the service also has the names ZONE.prefer._zone.SERVICE.NAMESPACE.svc.clusterset.local.
                        Each resolves to the service's addresses in that availability zone, or to all if the zone has
                        none. None (default): it has them only if the Service sets trafficDistribution.
                      type: string
                      enum:
                        - None
                        - Zone
                probe:
                  description: >-
                    Makes the daemon probe endpoints of other clusters. Write probe: {} for the defaults. An unreachable
                    cluster whose endpoints respond keeps its traffic. A cluster whose endpoints do not respond becomes
                    the last resort. If only some endpoints of a cluster do not respond, these are left out. Network
                    policies must allow connections from the daemon.
                  type: object
                  properties:
                    type:
                      description: >-
                        TCP (default): the endpoint accepts a connection. HTTP: it answers a GET request with a status
                        from 200 to 399. GRPC: it answers a gRPC health check with SERVING.
                      type: string
                      default: TCP
                      enum:
                        - TCP
                        - HTTP
                        - GRPC
                    port:
                      description: "Name of the port of the service to probe. Default: the first TCP port."
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    path:
                      description: "For type HTTP: path of the request. Default: /"
                      type: string
                      maxLength: 1024
                      pattern: ^/[!-~]*$
                    service:
                      description: >-
                        For type GRPC: name of the service in the health check. Default: empty, which checks the server
                        as a whole.
                      type: string
                      maxLength: 253
                      pattern: ^[A-Za-z0-9_.]*$
                    intervalSeconds:
                      description: "Time between two rounds of probes, in seconds. Default: 5."
                      type: integer
                      format: int32
                      default: 5
                      minimum: 1
                      maximum: 300
                    timeoutSeconds:
                      description: "Time limit for each probe, in seconds. Default: 1."
                      type: integer
                      format: int32
                      default: 1
                      minimum: 1
                      maximum: 60
                    sample:
                      description: >-
                        Number of endpoints that each round probes per service and cluster, in rotation. If some do not
                        respond, a round probes up to 16 more. Default: 3.
                      type: integer
                      format: int32
                      default: 3
                      minimum: 1
                      maximum: 10
                    failures:
                      description: >-
                        An endpoint counts as unresponsive after this many successive failed probes. All endpoints of a
                        cluster count as unresponsive after this many successive rounds without any response. Default:
                        3.
                      type: integer
                      format: int32
                      default: 3
                      minimum: 1
                      maximum: 10
                    successes:
                      description: >-
                        Number of successive successes after which a cluster or endpoint counts as responsive again. It
                        then waits for the time in hold. Default: 1.
                      type: integer
                      format: int32
                      default: 1
                      minimum: 1
                      maximum: 10
                    maxLeftOutPercent:
                      description: >-
                        Maximum percentage of a cluster's ready endpoints that are left out because they do not respond,
                        rounded up. At least one endpoint stays. Default: 50. 0 leaves out none. The limit does not
                        apply to endpoints that refuse connections, are rejected by ICMP, are on a dead node or are in
                        an unreachable cluster. It also does not apply if all endpoints have recovered and are waiting
                        for their hold, and another cluster works.
                      type: integer
                      format: int32
                      default: 50
                      minimum: 0
                      maximum: 100
                  x-kubernetes-validations:
                    - rule: self.timeoutSeconds <= self.intervalSeconds
                      message: timeoutSeconds must be at most intervalSeconds
                    - rule: self.type == 'HTTP' || !has(self.path)
                      message: path is for type HTTP
                    - rule: self.type == 'GRPC' || !has(self.service)
                      message: service is for type GRPC
              x-kubernetes-validations:
                - rule: self.after != 'Nothing' || size(self.tiers) > 0
                  message: "after: Nothing needs at least one tier; without one, no cluster could receive traffic"
            status:
              description: The observed effect of the policy.
              type: object
              properties:
                target:
                  description: Name of the ServiceImport to which the policy applies, or its label selector.
                  type: string
                  maxLength: 1024
                active:
                  description: >-
                    The tier that receives the traffic. If it differs between services: their number, and all tiers in
                    use.
                  type: string
                  maxLength: 1024
                since:
                  description: >-
                    When the set of clusters that receive traffic last changed, for any of the services below.
                  type: string
                  format: date-time
                matched:
                  description: Number of services to which the policy applies.
                  type: integer
                  format: int32
                  minimum: 0
                services:
                  description: The services to which the policy applies, at most 32 of them.
                  type: array
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  items:
                    description: A service to which the policy applies.
                    type: object
                    required:
                      - name
                      - active
                    properties:
                      name:
                        description: Name of the ServiceImport.
                        type: string
                        maxLength: 63
                      active:
                        description: The tier that receives the traffic, and the reason if it is not the first one.
                        type: string
                        maxLength: 1024
                      since:
                        description: Since when this set of clusters has received the traffic, whatever their shares.
                        type: string
                        format: date-time
                      clusters:
                        description: How the traffic is divided between clusters.
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys:
                          - cluster
                        items:
                          description: A cluster that exports the service.
                          type: object
                          required:
                            - cluster
                            - sharePercent
                          properties:
                            cluster:
                              description: Cluster id.
                              type: string
                              maxLength: 63
                            sharePercent:
                              description: >-
                                Percentage of new connections that the cluster receives. Data planes choose endpoints at
                                random, so not every weight can be reached exactly.
                              type: integer
                              format: int32
                              minimum: 0
                              maximum: 100
                            reserve:
                              description: "Number of its endpoints that are in reserve: see spec.reserve."
                              type: integer
                              format: int32
                              minimum: 0
                            leftOut:
                              description: >-
                                Number of its ready endpoints that are left out because they do not respond to probes
                                from this cluster, or because that cluster reports their nodes as down.
                              type: integer
                              format: int32
                              minimum: 0
                conditions:
                  description: >-
                    Accepted: the spec is valid. Conflicting: an older policy applies to some of the same services.
                    InEffect: the policy decides where traffic goes.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    description: A condition, as in other Kubernetes objects.
                    type: object
                    required:
                      - lastTransitionTime
                      - message
                      - reason
                      - status
                      - type
                    properties:
                      type:
                        description: >-
                          Type of the condition. A type that another controller defines has its domain as a prefix.
                        type: string
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      status:
                        description: Whether the condition is met.
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      reason:
                        description: >-
                          Why the condition has this status, as an identifier for programs. Several reasons are joined
                          by commas.
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        description: Why the condition has this status, in words. May be empty.
                        type: string
                        maxLength: 32768
                      lastTransitionTime:
                        description: When the status of the condition last changed.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: The metadata.generation of the object from which the condition was determined.
                        type: integer
                        format: int64
                        minimum: 0
