# Imitates what three platforms refuse, each in the namespace of its name. EKS and GKE leave such a claim pending instead.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: platforms}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: ["", apps, batch], apiVersions: [v1], operations: [CREATE], resources: [persistentvolumeclaims, statefulsets, deployments, jobs]}
  variables:
  - name: claims
    expression: "object.kind == 'PersistentVolumeClaim' ? [object] : object.spec.?volumeClaimTemplates.orValue([])"
  - name: security
    expression: object.spec.?template.spec.securityContext.orValue({})
  validations:
  - message: eks has no default storage class
    expression: request.namespace != 'eks' || variables.claims.all(claim, has(claim.spec.storageClassName))
  - message: gke has no Hyperdisk below 4Gi
    expression: request.namespace != 'gke' || !variables.claims.exists(claim, quantity(claim.spec.resources.requests.storage).isLessThan(quantity('4Gi')))
  - message: openshift has its own users and groups
    expression: request.namespace != 'openshift' || !['runAsUser', 'runAsGroup', 'fsGroup'].exists(field, field in variables.security)
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: platforms}
spec: {policyName: platforms, validationActions: [Deny]}
