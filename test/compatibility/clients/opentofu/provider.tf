# Shared by the other files. The provider reads VAULT_ADDR, VAULT_CACERT and VAULT_TOKEN.
terraform {
  required_providers {
    vault = { source = "registry.terraform.io/hashicorp/vault" }
  }
}

provider "vault" {}

# Differs between the first and the second apply, so that most resources are updated.
variable "ttl" { type = number }

variable "fixtures" {}
variable "kubernetes_url" {}
variable "ldap_url" {}
variable "oidc_url" {}
variable "postgres_url" {}
