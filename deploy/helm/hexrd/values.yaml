# Install this chart as its own release, never as a subchart. The nodes' service account has the release's name, and a parent's
# pods that use that name would get the nodes' rights to the KMS key.

# The image that `make image` builds, where your cluster can pull it.
image: hexrd:latest
imagePullSecrets: [] # such as [{name: registry}]

# Where identities come from. Choose when you install.
#   builtin: the chart's pods use the certificates of `hexrd cert manifest`, and agents log in with their service account tokens.
#   spire:   SPIRE issues all identities. Set spireClass too.
identity: spire

# With builtin: the trust domain, such as prod.example, for provisioners and the example. Only `helm template` and Argo CD need it.
# Helm itself reads it from the cluster.
trustDomain: ""

# With builtin: the issuer URLs that are this cluster's API server. The key sync authenticates there with its service account.
# Public issuers, such as those of EKS, GKE and AKS, don't belong here.
apiServerIssuers: ["https://kubernetes.default.svc.cluster.local", "https://kubernetes.default.svc"]

# How many nodes: 3 go on without one of them, 5 without two. Before you change it, read "Add or remove nodes" in deploy/README.md.
nodes: 3

# Whether installing begins a new, empty cluster. Set it to false to restore a backup. With Argo CD or `helm template`, set it to false
# once the cluster runs: there every sync counts as an install.
init: true

# Required. What opens a node's keys when it starts: awskms:ARN, gcpkms:NAME or azurekeyvault:URL.
# Or file:/etc/hexrd/wrapper.key for a key file on a volume of its own. Whoever has both of a node's volumes can then read every secret.
unseal: ""

# Annotations of the service accounts, by which your cloud gives them rights. Give each a role of its own:
# whoever may use the KMS key and read a backup can read every secret, without a record.
serviceAccountAnnotations:
  node: {} # uses the KMS key, and reads backups to restore one
  backup: {} # writes and deletes backups
  operator: {} # does so instead, unless backup.separate is set
  auditor: {} # reads and writes the archive

# Extra labels for pods, such as {azure.workload.identity/use: "true"}.
podLabels: {node: {}, operator: {}, backup: {}, auditor: {}, witness: {}, keysync: {}, provisioner: {}}

# Annotations for pods, such as {sidecar.istio.io/inject: "false"}. The init Job counts as operator, and the example as agent.
podAnnotations: {node: {}, operator: {}, backup: {}, auditor: {}, witness: {}, keysync: {}, provisioner: {}, agent: {}}

# Extra environment variables, such as [{name: HEXRD_LOG_LEVEL, value: debug}].
extraEnv: {node: [], operator: [], backup: [], auditor: [], witness: [], keysync: [], provisioner: [], agent: []}

# Lets `helm upgrade` proceed although restarting a node would cost the quorum, or lowering `nodes` would delete a member.
# --reuse-values keeps it, so set it to false in the next upgrade.
forceUpgrade: false

# Each node has a data volume of `size`, and a key volume of `keySize`. GKE's Hyperdisk needs at least 4Gi for each.
# An empty class is the cluster's default, which a new EKS cluster lacks. `helm upgrade` cannot change these three values:
# see "Grow the volumes" and "Start over with other volumes" in deploy/README.md.
# Every read adds an audit row: at 100 reads a second, 10Gi is too small after about ten days. See "Disk size" in docs/plan.md.
storage: {size: 10Gi, keySize: 1Gi, class: ""}

# `to` is required. Where backups go: s3://BUCKET/FOLDER/, gs://... or azblob://CONTAINER/?storage_account=ACCOUNT.
# Or file:/backups/ for a volume of storage.size that is deleted with the namespace, or none. Each backup is a full copy of the store.
# With separate, they run in a pod whose identity can do nothing else, and otherwise in the operator's.
backup: {to: "", every: 1h, keep: 48, separate: false}

# Required. Where the audit log is copied: a bucket as above, or file:/archive/ for such a volume. The nodes of a cluster that is
# installed with an archive delete archived rows after 90 days (the setting audit_keep). With none, the log grows until it fills their volumes.
archive: ""

# The age public keys that the rows in the archive are sealed for. Empty: they are in clear text.
archiveReaders: []

# Runs what has witnesses sign the audit. Who they are is a setting of the cluster (docs/audit.md).
witness: false

# No two nodes share one of these. "" lets them, for a cluster of one machine. Nodes always prefer different zones.
spread: kubernetes.io/hostname

# What a node gets. It needs up to 500 MiB, plus 100 KiB for each connection beyond 2,000. The limit covers the default of 6,000.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}

# What each of the other containers gets. A backup to a bucket buffers up to 192 MiB.
# If a ResourceQuota covers limits.cpu, set that here and in resources.
serviceResources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 1Gi}

# These apply to all of the chart's pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""

# Leaves the pods' user, group and fsGroup to a platform that assigns them, as OpenShift does. Otherwise all three are 65532.
# Choose when you install, because only the user who wrote a node's files can read them.
platformUser: false

metrics:
  port: 0 # such as 9443: nodes serve /metrics there over plain HTTP, to anyone who can reach them
  serviceMonitor: false # has the Prometheus Operator scrape that port
  prometheusRule: false # gives it hexrd's alerts
  labels: {} # by which your Prometheus selects those two, such as {release: kube-prometheus-stack}

# The class of your SPIRE controller manager, which SPIRE's chart always sets: `kubectl get clusterspiffeids -o yaml | grep className`.
spireClass: ""

# With spire: agents' roles, each as NAMESPACE/SERVICE-ACCOUNT/ROLE, such as [acme/crew/researcher, acme/crew/writer].
# That account's pods with the label `hexrd: agent` get these beside main, and their container `broker` gets a broker's identity.
# So does anyone who can create pods in that namespace. For an agent that needs only the broker, list its role main.
roles: []

# The tenants that get a pod in which to run `hexrd put`, such as [acme]. Anyone who can create pods or exec in the release's
# namespace can then write their secrets.
provisioners: []

# Runs an agent to try it with: NOTES.txt says how.
example: false
