terraform {
  required_providers {
    vault = { source = "registry.terraform.io/hashicorp/vault" }
  }
}

provider "vault" {
  auth_login_cert {
    cert_file = "ops/cert.pem"
    key_file  = "ops/key.pem"
  }
}

variable "value" {
  default = "provisioned"
}

resource "vault_kv_secret_v2" "key" {
  mount               = "agent/acme/bot"
  name                = "tofu/key"
  data_json           = jsonencode({ value = var.value })
  disable_read        = true
  delete_all_versions = true
}
