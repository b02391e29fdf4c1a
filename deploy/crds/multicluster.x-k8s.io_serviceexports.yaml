apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: serviceexports.multicluster.x-k8s.io
  labels:
    multicluster.x-k8s.io/release-version: v0.5.2
    multicluster.x-k8s.io/crd-schema-revision: "0"
spec:
  group: multicluster.x-k8s.io
  scope: Namespaced
  names:
    plural: serviceexports
    singular: serviceexport
    kind: ServiceExport
    listKind: ServiceExportList
    shortNames:
      - svcex
      - svcexport
  versions:
    - name: v1alpha1
      served: true
      storage: false
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Endpoints
          type: string
          description: Whether the Service has a ready endpoint in this cluster
          jsonPath: .status.conditions[?(@.type=="EndpointsAvailable")].status
        - name: Imported
          type: string
          description: Whether all clusters import the service
          jsonPath: .status.conditions[?(@.type=="Imported")].status
        - name: Message
          type: string
          description: Which clusters do not import the service, and why
          jsonPath: .status.conditions[?(@.type=="Imported")].message
        - name: Conflict
          type: string
          description: How the exports of the clusters differ
          jsonPath: .status.conditions[?(@.type=="Conflict")].reason
          priority: 1
      schema:
        openAPIV3Schema:
          description: Offers the Service of the same name and namespace to the other clusters of the clusterset.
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
              description: What is told to the other clusters beside the Service itself. May be left out.
              type: object
              properties:
                exportedLabels:
                  description: Labels for the ServiceImports. Those of the Service and of this object stay here.
                  type: object
                  additionalProperties:
                    type: string
                exportedAnnotations:
                  description: Annotations for the ServiceImports. Those of the Service and of this object stay here.
                  type: object
                  additionalProperties:
                    type: string
            status:
              description: Whether the export is valid, whether it has gone out, and whether other clusters disagree.
                Written by the controller.
              type: object
              properties:
                conditions:
                  description: Valid, Ready and Conflict. Causeway adds Imported and EndpointsAvailable.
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
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Endpoints
          type: string
          description: Whether the Service has a ready endpoint in this cluster
          jsonPath: .status.conditions[?(@.type=="EndpointsAvailable")].status
        - name: Imported
          type: string
          description: Whether all clusters import the service
          jsonPath: .status.conditions[?(@.type=="Imported")].status
        - name: Message
          type: string
          description: Which clusters do not import the service, and why
          jsonPath: .status.conditions[?(@.type=="Imported")].message
        - name: Conflict
          type: string
          description: How the exports of the clusters differ
          jsonPath: .status.conditions[?(@.type=="Conflict")].reason
          priority: 1
      schema:
        openAPIV3Schema:
          description: Offers the Service of the same name and namespace to the other clusters of the clusterset.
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
              description: What is told to the other clusters beside the Service itself. May be left out.
              type: object
              properties:
                exportedLabels:
                  description: Labels for the ServiceImports. Those of the Service and of this object stay here.
                  type: object
                  additionalProperties:
                    type: string
                exportedAnnotations:
                  description: Annotations for the ServiceImports. Those of the Service and of this object stay here.
                  type: object
                  additionalProperties:
                    type: string
            status:
              description: Whether the export is valid, whether it has gone out, and whether other clusters disagree.
                Written by the controller.
              type: object
              properties:
                conditions:
                  description: Valid, Ready and Conflict. Causeway adds Imported and EndpointsAvailable.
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
