# Without SPIRE: an agent that logs in with its service account token, and a broker for the keys that it must not see.
# Replace what is in capitals, and follow docs/deploy-agent.md. The agent's image needs .env.example and the hexrd binary:
#
#   COPY --from=REGISTRY/hexrd:VERSION /usr/local/bin/hexrd /usr/local/bin/
#
# If you use no hidden keys, delete the broker's container, its two volumes, --proxy=only and HEXR_BROKER.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: assistant
  namespace: acme # the tenant
spec:
  selector: {matchLabels: {app: assistant}}
  template:
    metadata:
      labels: {app: assistant}
    spec:
      serviceAccountName: assistant # the agent's name
      terminationGracePeriodSeconds: 120 # a busy broker finishes its answers first
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: agent
        image: REGISTRY/ASSISTANT:VERSION
        command: [hexrd, run, --env-names, .env.example, --proxy=only, --, python, agent.py] # for Java, use --proxy=false
        env:
        - &nodes {name: HEXR_ADDR, value: "hexrd-0.hexrd.svc:7443,hexrd-1.hexrd.svc:7443,hexrd-2.hexrd.svc:7443"}
        - &ca {name: HEXR_CA_FILE, value: /run/hexrd/ca.pem}
        - &token {name: HEXR_OIDC_TOKEN_FILE, value: /run/hexrd/token}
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
        env: [*nodes, *ca, *token]
        resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: {runAsUser: 65532, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: broker-login, mountPath: /run/hexrd, readOnly: true} # never mount this in the agent's container
        - {name: broker-socket, mountPath: /run/hexrd-broker}
      volumes:
      - {name: tmp, emptyDir: {}}
      - name: login
        projected:
          sources:
          - configMap: {name: hexrd-ca}
          - serviceAccountToken: {path: token, expirationSeconds: 600, audience: "hexrd://TRUST-DOMAIN"}
      - name: broker-login
        projected:
          sources:
          - configMap: {name: hexrd-ca}
          - serviceAccountToken: {path: token, expirationSeconds: 600, audience: "hexrd://TRUST-DOMAIN/broker"}
      - {name: broker-socket, emptyDir: {medium: Memory}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: assistant, namespace: acme}
