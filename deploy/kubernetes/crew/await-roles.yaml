# A patch for spire.yaml: an init container that holds the pod back until SPIRE has issued every role.
# "Roles that arrive late" in ../../README.md says which agents need it.
spec:
  template:
    spec:
      initContainers:
      - name: roles # fails while a role is missing, and Kubernetes repeats it
        image: REGISTRY/crew:VERSION
        command:
        - python
        - -c
        - |
          import hexr
          for role in "main", "researcher", "writer":
              hexr.VaultClient(role=role).whoami()
        env:
        - {name: HEXR_ADDR, value: "hexrd-0.hexrd.svc:7443,hexrd-1.hexrd.svc:7443,hexrd-2.hexrd.svc:7443"}
        - {name: SPIFFE_ENDPOINT_SOCKET, value: "unix:///run/spire/spire-agent.sock"}
        resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: {runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: spire, mountPath: /run/spire, readOnly: true}
        - {name: tmp, mountPath: /tmp}
