# A large cluster in a cloud.
image: registry.example/hexrd:v0.1.0
nodes: 5
unseal: awskms:arn:aws:kms:eu-central-1:123456789012:key/0a1b2c3d-0000-0000-0000-000000000000
serviceAccountAnnotations:
  node: {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/hexrd-node"}
  backup: {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/hexrd-backup"}
  auditor: {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/hexrd-auditor"}
storage: {size: 100Gi, class: gp3}
backup: {to: "s3://backups/hexrd/?region=eu-central-1", every: 30m, keep: 96, separate: true}
archive: "s3://audit/hexrd/?region=eu-central-1"
archiveReaders: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]
witness: true
spread: topology.kubernetes.io/zone
spireClass: spire-server-spire
