# With SPIRE: an agent with the roles researcher and writer, and a broker for its hidden key.
# Replace REGISTRY and VERSION, and follow "An agent with roles" in ../../README.md.
apiVersion: v1
kind: Namespace # leave this object out if you have the namespace, or `kubectl delete -f` would delete it
metadata: {name: acme}
---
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
      labels: {app: crew, hexrd: agent}
    spec:
      serviceAccountName: crew # the agent's name
      terminationGracePeriodSeconds: 120 # a busy broker finishes its answers first
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: agent
        image: REGISTRY/crew:VERSION
        command: [hexrd, run, --proxy=only, --, python, /crew.py]
        env:
        - &nodes {name: HEXR_ADDR, value: "hexrd-0.hexrd.svc:7443,hexrd-1.hexrd.svc:7443,hexrd-2.hexrd.svc:7443"}
        - &spire {name: SPIFFE_ENDPOINT_SOCKET, value: "unix:///run/spire/spire-agent.sock"}
        - {name: HEXR_BROKER, value: /run/hexrd-broker/broker.sock}
        resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 512Mi}}
        securityContext: {runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: spire, mountPath: /run/spire, readOnly: true}
        - {name: broker-socket, mountPath: /run/hexrd-broker, readOnly: true}
        - {name: tmp, mountPath: /tmp}
      initContainers:
      - name: broker # SPIRE gives the broker's identity only to the container with this name
        image: REGISTRY/hexrd:VERSION
        restartPolicy: Always # a sidecar
        args: [broker]
        startupProbe: # the agent waits for this
          exec: {command: [hexrd, broker, --check]}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 120
        env: [*nodes, *spire]
        resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: {runAsUser: 65532, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: spire, mountPath: /run/spire, readOnly: true}
        - {name: broker-socket, mountPath: /run/hexrd-broker}
      volumes:
      - {name: spire, csi: {driver: csi.spiffe.io, readOnly: true}}
      - {name: broker-socket, emptyDir: {medium: Memory}}
      - {name: tmp, emptyDir: {}}
