# A PostgreSQL connection with a dynamic and a static role.

resource "vault_mount" "app" {
  path = "tf-database"
  type = "database"
}

resource "vault_database_secret_backend_connection" "app" {
  backend       = vault_mount.app.path
  name          = "app"
  allowed_roles = ["app", "static", "r${var.ttl}"]
  postgresql {
    connection_url       = var.postgres_url
    username             = "postgres"
    password             = file("${var.fixtures}/postgres-password")
    max_open_connections = 3
  }
}

resource "vault_database_secret_backend_role" "app" {
  backend             = vault_mount.app.path
  name                = "app"
  db_name             = vault_database_secret_backend_connection.app.name
  creation_statements = [file("${var.fixtures}/create-role.sql")]
  default_ttl         = var.ttl
}

resource "vault_database_secret_backend_static_role" "app" {
  backend             = vault_mount.app.path
  name                = "static"
  db_name             = vault_database_secret_backend_connection.app.name
  username            = "tf_static"
  rotation_period     = var.ttl
  rotation_statements = ["DROP ROLE IF EXISTS \"{{name}}\"", "CREATE ROLE \"{{name}}\" LOGIN PASSWORD '{{password}}'"]
}
