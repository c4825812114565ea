# Without SPIRE: an agent with the roles researcher and writer, and a broker for its hidden key.
# Replace REGISTRY, VERSION and TRUST-DOMAIN, and follow "Roles without SPIRE" in ../../README.md.
apiVersion: v1
kind: ServiceAccount
metadata: {name: crew, namespace: acme}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: crew
  namespace: acme # the tenant
spec:
  selector: {matchLabels: {app: crew}}
  template:
    metadata:
      labels: {app: crew}
    spec:
      serviceAccountName: crew # the agent's name
      terminationGracePeriodSeconds: 120 # a busy broker finishes its answers first
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: agent
        image: REGISTRY/crew:VERSION
        command: [hexrd, run, --identity, /run/hexrd/main, --identity, /run/hexrd/researcher, --identity, /run/hexrd/writer, --proxy=only, --, python, /crew.py]
        env:
        - &nodes {name: HEXR_ADDR, value: "hexrd-0.hexrd.svc:7443,hexrd-1.hexrd.svc:7443,hexrd-2.hexrd.svc:7443"}
        - &ca {name: HEXR_CA_FILE, value: /run/hexrd/ca.pem}
        - {name: HEXR_BROKER, value: /run/hexrd-broker/broker.sock}
        resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 512Mi}}
        securityContext: {runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: login, mountPath: /run/hexrd, readOnly: true}
        - {name: broker-socket, mountPath: /run/hexrd-broker, readOnly: true}
        - {name: tmp, mountPath: /tmp}
      initContainers:
      - name: broker
        image: REGISTRY/hexrd:VERSION
        restartPolicy: Always # a sidecar
        args: [broker]
        startupProbe: # the agent waits for this
          exec: {command: [hexrd, broker, --check]}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 120
        env: [*nodes, *ca, {name: HEXR_OIDC_TOKEN_FILE, value: /run/hexrd/token}]
        resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: {runAsUser: 65532, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: broker-login, mountPath: /run/hexrd, readOnly: true} # never mount this in the agent's container
        - {name: broker-socket, mountPath: /run/hexrd-broker}
      volumes:
      - name: login
        projected:
          sources:
          - configMap: {name: hexrd-ca}
          - serviceAccountToken: {path: main, expirationSeconds: 600, audience: "hexrd://TRUST-DOMAIN"}
          - serviceAccountToken: {path: researcher, expirationSeconds: 600, audience: "hexrd://TRUST-DOMAIN/researcher"}
          - serviceAccountToken: {path: writer, expirationSeconds: 600, audience: "hexrd://TRUST-DOMAIN/writer"}
      - name: broker-login
        projected:
          sources:
          - configMap: {name: hexrd-ca}
          - serviceAccountToken: {path: token, expirationSeconds: 600, audience: "hexrd://TRUST-DOMAIN/broker"}
      - {name: broker-socket, emptyDir: {medium: Memory}}
      - {name: tmp, emptyDir: {}}
