# What a platform team sets, with every kind of pod that SPIRE serves.
spireClass: spire-server-spire
archive: "s3://audit/hexrd/"
unseal: gcpkms:projects/acme/locations/global/keyRings/hexrd/cryptoKeys/hexrd
backup: {to: "file:/backups/", separate: true}
witness: true
example: true
roles: [acme/crew/writer, acme/crew/Fact_Checker, acme/crew/fact-checker, acme/solo/main, 123/crew/writer]
provisioners: [acme, "123"]
serviceResources: {limits: {cpu: 1}}
resources: {limits: {cpu: 1}}
nodeSelector: {secrets: true}
tolerations: [{key: dedicated, operator: Exists}]
priorityClassName: critical
podAnnotations: {node: &mesh {inject: false}, operator: *mesh, backup: *mesh, auditor: *mesh, witness: *mesh, provisioner: *mesh, agent: *mesh}
metrics: {port: 9443, serviceMonitor: true, prometheusRule: true, labels: {release: monitoring}}
