# Nested namespaces, and resources inside them.

resource "vault_namespace" "team" {
  path            = "tf-team"
  custom_metadata = { ttl = var.ttl }
}

resource "vault_namespace" "staging" {
  namespace = vault_namespace.team.path_fq
  path      = "staging"
}

resource "vault_mount" "apps" {
  namespace                 = vault_namespace.staging.path_fq
  path                      = "apps"
  type                      = "kv"
  default_lease_ttl_seconds = var.ttl
}

resource "vault_kv_secret" "db" {
  namespace = vault_namespace.staging.path_fq
  path      = "${vault_mount.apps.path}/db"
  data_json = jsonencode({ password = "p${var.ttl}" })
}

resource "vault_policy" "app" {
  namespace = vault_namespace.team.path_fq
  name      = "app"
  policy    = "path \"staging/apps/${var.ttl}\" { capabilities = [\"read\"] }"
}

resource "vault_auth_backend" "approle" {
  namespace = vault_namespace.team.path_fq
  type      = "approle"
}

resource "vault_approle_auth_backend_role" "app" {
  namespace      = vault_namespace.team.path_fq
  backend        = vault_auth_backend.approle.path
  role_name      = "app"
  token_policies = [vault_policy.app.name]
  token_ttl      = var.ttl
}

resource "vault_identity_group" "admins" {
  namespace = vault_namespace.team.path_fq
  name      = "admins"
  policies  = [vault_policy.app.name]
}

data "vault_namespaces" "children" {
  namespace  = vault_namespace.team.path_fq
  depends_on = [vault_namespace.staging]

  lifecycle {
    postcondition {
      condition     = contains(self.paths, "staging")
      error_message = "The child namespace is not listed."
    }
  }
}
