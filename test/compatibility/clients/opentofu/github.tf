# GitHub mappings without policies. The mount has no configuration, so it never calls GitHub.

resource "vault_auth_backend" "app" {
  type        = "github"
  path        = "tf-github"
  description = var.ttl
}

resource "vault_github_team" "app" {
  backend = vault_auth_backend.app.path
  team    = "web"
}

resource "vault_github_user" "app" {
  backend = vault_auth_backend.app.path
  user    = "ann"
}
