# What the chart and the manual use of SPIRE's ClusterSPIFFEID, for a Kubernetes API without SPIRE: a field that is not here is an error.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clusterspiffeids.spire.spiffe.io}
spec:
  group: spire.spiffe.io
  scope: Cluster
  names: {kind: ClusterSPIFFEID, plural: clusterspiffeids, singular: clusterspiffeid}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            required: [spiffeIDTemplate]
            properties:
              className: {type: string}
              spiffeIDTemplate: {type: string}
              federatesWith: {type: array, items: {type: string}}
              dnsNameTemplates: {type: array, items: {type: string}}
              workloadSelectorTemplates: {type: array, items: {type: string}}
              namespaceSelector: &selector
                type: object
                properties:
                  matchLabels: {type: object, additionalProperties: {type: string}}
                  matchExpressions: {type: array, items: {type: object, properties: {key: {type: string}, operator: {type: string}}}}
              podSelector: *selector
