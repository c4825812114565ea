# Without SPIRE, with every service and every addition to pods.
identity: builtin
trustDomain: prod.example
archive: "azblob://audit/hexrd/?storage_account=acme"
unseal: azurekeyvault:https://acme.vault.azure.net/keys/hexrd
backup: {to: "file:/backups/", separate: true}
witness: true
example: true
imagePullSecrets: [{name: registry}]
podLabels: {node: {azure.workload.identity/use: true}}
extraEnv: {node: [{name: HEXRD_LOG_LEVEL, value: debug}]}
provisioners: [acme]
