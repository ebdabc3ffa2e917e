# A root CA, an intermediate CA, their settings, and issued certificates.

resource "vault_mount" "root" {
  path                  = "tf-root"
  type                  = "pki"
  max_lease_ttl_seconds = 315360000
}

resource "vault_mount" "issuing" {
  path                  = "tf-issuing"
  type                  = "pki"
  max_lease_ttl_seconds = 31536000
}

resource "vault_pki_secret_backend_root_cert" "app" {
  backend      = vault_mount.root.path
  type         = "internal"
  common_name  = "Root"
  organization = "Example"
  ttl          = "87000h"
  issuer_name  = "root"
}

resource "vault_pki_secret_backend_issuer" "app" {
  backend      = vault_mount.root.path
  issuer_ref   = vault_pki_secret_backend_root_cert.app.issuer_id
  issuer_name  = "root"
  ocsp_servers = ["http://127.0.0.1/${var.ttl}"]
}

resource "vault_pki_secret_backend_config_issuers" "app" {
  backend                       = vault_mount.root.path
  default                       = vault_pki_secret_backend_issuer.app.issuer_id
  default_follows_latest_issuer = true
}

resource "vault_pki_secret_backend_key" "app" {
  backend  = vault_mount.issuing.path
  type     = "internal"
  key_name = "key-${var.ttl}"
  key_type = "ec"
  key_bits = 256
}

resource "vault_pki_secret_backend_intermediate_cert_request" "app" {
  backend     = vault_mount.issuing.path
  type        = "internal"
  common_name = "issuing.example.com"
}

resource "vault_pki_secret_backend_root_sign_intermediate" "app" {
  backend     = vault_pki_secret_backend_root_cert.app.backend
  csr         = vault_pki_secret_backend_intermediate_cert_request.app.csr
  common_name = "Issuing"
  ttl         = "8000h"
  revoke      = true
}

resource "vault_pki_secret_backend_intermediate_set_signed" "app" {
  backend     = vault_mount.issuing.path
  certificate = vault_pki_secret_backend_root_sign_intermediate.app.certificate_bundle
}

resource "vault_pki_secret_backend_config_urls" "app" {
  backend                 = vault_mount.issuing.path
  issuing_certificates    = ["http://127.0.0.1/ca"]
  crl_distribution_points = ["http://127.0.0.1/${var.ttl}"]
}

resource "vault_pki_secret_backend_crl_config" "app" {
  backend      = vault_pki_secret_backend_intermediate_set_signed.app.backend
  expiry       = "${var.ttl / 100}h"
  auto_rebuild = true
}

provider "vault" {
  alias       = "retrying"
  max_retries = 15
}

resource "vault_pki_secret_backend_config_cluster" "app" {
  backend = vault_pki_secret_backend_intermediate_set_signed.app.backend
  path    = "https://127.0.0.1/v1/tf-issuing"
}

# This is written before the cluster's path, which it needs. The provider retries a 500, but not a 400.
resource "vault_pki_secret_backend_config_acme" "app" {
  provider   = vault.retrying
  backend    = vault_mount.issuing.path
  enabled    = true
  eab_policy = "always-required"
}

resource "vault_pki_secret_backend_config_auto_tidy" "app" {
  backend           = vault_mount.issuing.path
  enabled           = true
  tidy_cert_store   = true
  interval_duration = "${var.ttl / 3600}h"
}

resource "vault_pki_secret_backend_role" "app" {
  backend          = vault_pki_secret_backend_intermediate_set_signed.app.backend
  name             = "app"
  allowed_domains  = ["example.com"]
  allow_subdomains = true
  key_usage        = ["DigitalSignature", "KeyEncipherment"]
  organization     = ["Example"]
  ttl              = var.ttl
}

resource "vault_pki_secret_backend_cert" "app" {
  backend     = vault_mount.issuing.path
  name        = vault_pki_secret_backend_role.app.name
  common_name = "a${var.ttl}.example.com"
  ip_sans     = ["127.0.0.1"]
  revoke      = true
}

resource "vault_pki_secret_backend_sign" "app" {
  backend     = vault_mount.issuing.path
  name        = vault_pki_secret_backend_role.app.name
  csr         = vault_pki_secret_backend_intermediate_cert_request.app.csr
  common_name = "issuing.example.com"
}

data "vault_pki_secret_backend_issuers" "app" {
  backend = vault_pki_secret_backend_issuer.app.backend
  lifecycle {
    postcondition {
      condition     = length(self.keys) == 1
      error_message = "The server returned another value."
    }
  }
}
