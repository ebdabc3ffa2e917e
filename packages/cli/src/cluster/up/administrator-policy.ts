/** The text of the policy `admin`, which allows everything. */
export const administratorPolicy =
  'path "*" { capabilities = ["create", "read", "update", "patch", "delete", "list", "scan", "sudo"] }';
