# KV, transit and SSH.

resource "vault_mount" "kv1" {
  path                      = "tf-kv1"
  type                      = "kv"
  description               = "for ${var.ttl} s"
  default_lease_ttl_seconds = var.ttl
  listing_visibility        = "unauth"
}

resource "vault_mount" "kv2" {
  path    = "tf-kv2"
  type    = "kv"
  options = { version = "2" }
}

resource "vault_mount" "moved" {
  path = "tf-moved-${var.ttl}"
  type = "kv-v2"
}

resource "vault_kv_secret" "app" {
  path      = "${vault_mount.kv1.path}/app"
  data_json = jsonencode({ n = var.ttl })
}

resource "vault_kv_secret_backend_v2" "app" {
  mount                = vault_mount.kv2.path
  max_versions         = 5
  delete_version_after = var.ttl
  depends_on           = [vault_kv_secret_v2.app]
}

resource "vault_kv_secret_v2" "app" {
  mount               = vault_mount.kv2.path
  name                = "team/app"
  data_json           = jsonencode({ n = var.ttl, nested = { a = [1] } })
  delete_all_versions = true
  custom_metadata {
    max_versions = 3
    data         = { owner = "web" }
  }
}

resource "vault_generic_secret" "app" {
  path      = "${vault_kv_secret_v2.app.mount}/generic"
  data_json = jsonencode({ n = var.ttl })
}

data "vault_generic_secret" "app" {
  path = vault_generic_secret.app.path
  lifecycle {
    postcondition {
      condition     = self.data["n"] == tostring(var.ttl)
      error_message = "The server returned another value."
    }
  }
}

data "vault_kv_secrets_list_v2" "app" {
  mount = vault_kv_secret_v2.app.mount
  name  = "team"
  lifecycle {
    postcondition {
      condition     = join(",", self.names) == "app"
      error_message = "The server returned another value."
    }
  }
}

resource "vault_mount" "transit" {
  path = "tf-transit"
  type = "transit"
}

resource "vault_transit_secret_backend_key" "app" {
  for_each           = toset(["aes256-gcm96", "ed25519", "ecdsa-p256", "rsa-2048"])
  backend            = vault_mount.transit.path
  name               = each.key
  type               = each.key
  deletion_allowed   = true
  auto_rotate_period = var.ttl
}

resource "vault_transit_secret_backend_key" "convergent" {
  backend               = vault_mount.transit.path
  name                  = "convergent"
  derived               = true
  convergent_encryption = true
  deletion_allowed      = true
}

data "vault_transit_encrypt" "app" {
  backend   = vault_mount.transit.path
  key       = vault_transit_secret_backend_key.app["aes256-gcm96"].name
  plaintext = "plain"
}

data "vault_transit_decrypt" "app" {
  backend    = vault_mount.transit.path
  key        = "aes256-gcm96"
  ciphertext = data.vault_transit_encrypt.app.ciphertext
  lifecycle {
    postcondition {
      condition     = self.plaintext == "plain"
      error_message = "The server returned another value."
    }
  }
}

resource "vault_mount" "ssh" {
  path = "tf-ssh"
  type = "ssh"
}

resource "vault_ssh_secret_backend_ca" "app" {
  backend              = vault_mount.ssh.path
  generate_signing_key = true
  key_type             = "ed25519"
}

resource "vault_ssh_secret_backend_role" "app" {
  backend                 = vault_mount.ssh.path
  name                    = "app"
  key_type                = "ca"
  allow_user_certificates = true
  allowed_users           = "ann,bob"
  default_extensions      = { permit-pty = "" }
  ttl                     = var.ttl
  allowed_user_key_config {
    type    = "rsa"
    lengths = [2048, 4096]
  }
}
