spring.config.import: vault://
spring.cloud.vault:
  uri: ${VAULT_ADDR}
  fail-fast: true
  ssl: { trust-store: "file:ca.pem", trust-store-type: PEM }
  authentication: KUBERNETES
  kubernetes: { role: any, service-account-token-file: token }
  kv: { backend: apps, application-name: variables/color }
