# With SPIRE: an agent that uses keys which it never sees (docs/broker.md). Copy this, and change what is in capitals. The label gives
# the container `broker` two identities, its own and the agent's. The agent's container has none, so it can get
# no secret from hexrd, not even a readable one (vault.get, secrets_batch).
# Its code names the key by this path: vault.provider("api-keys/openai").
#
# Set the chart's `provisioners` to [acme], and put the key once:
#
#   printf %s "$OPENAI_API_KEY" | kubectl -n hexrd exec -i deploy/hexrd-provisioner-acme -- hexrd put api-keys/openai --broker openai --agent acme/researcher
apiVersion: apps/v1
kind: Deployment
metadata:
  name: researcher
  namespace: acme # the tenant
spec:
  selector: {matchLabels: {app: researcher}}
  template:
    metadata:
      labels: {app: researcher, hexrd: brokered-agent}
    spec:
      serviceAccountName: researcher # the agent's name
      terminationGracePeriodSeconds: 120 # a busy broker finishes its answers first
      securityContext: {seccompProfile: {type: RuntimeDefault}}
      initContainers:
      - name: broker
        image: REGISTRY/hexrd:VERSION
        restartPolicy: Always # a sidecar: it starts before the agent, and ends after it
        # --listen-postgres and DATABASE_URL are only for a database, which may also need --private and --upstream-ca (docs/postgres.md).
        args: [broker, --agent, acme/researcher/main, --listen, "127.0.0.1:8642", --listen-postgres, "127.0.0.1:5432"]
        startupProbe: # the agent waits for this
          exec: {command: [hexrd, broker, --check, --listen, "127.0.0.1:8642"]}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 120
        env:
        - {name: SPIFFE_ENDPOINT_SOCKET, value: "unix:///run/spire/spire-agent.sock"}
        - {name: HEXR_ADDR, value: "hexrd-0.hexrd.svc:7443,hexrd-1.hexrd.svc:7443,hexrd-2.hexrd.svc:7443"}
        resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: # a user of its own: the agent can't read its memory
          runAsNonRoot: true
          runAsUser: 65532
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: spire, mountPath: /run/spire, readOnly: true}
      containers:
      - name: agent
        image: REGISTRY/RESEARCHER:VERSION
        env: # a placeholder, and a way through the broker
        - {name: OPENAI_API_KEY, value: "hexr~api-keys~openai"}
        - {name: OPENAI_BASE_URL, value: "http://127.0.0.1:8642/api.openai.com/v1"}
        - {name: DATABASE_URL, value: "postgresql://researcher:hexr~db~app@127.0.0.1:5432/app?sslmode=disable"}
        resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 512Mi}}
        securityContext: {runAsNonRoot: true, runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumes:
      - {name: spire, csi: {driver: csi.spiffe.io, readOnly: true}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: researcher, namespace: acme}
