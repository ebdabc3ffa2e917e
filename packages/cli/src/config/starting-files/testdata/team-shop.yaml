policies:
  # What the members can do, and the most that they can give to a service.
  shop: |
    path "sys/services/shop-*"    { capabilities = ["create", "read", "update", "delete"] }
    path "secret/data/shop/*"     { capabilities = ["create", "read", "update", "patch", "delete"] }
    path "secret/metadata/shop/*" { capabilities = ["read", "list"] }
    path "secret/subkeys/shop/*"  { capabilities = ["read"] }
    path "secret/undelete/shop/*" { capabilities = ["update"] }
    path "database/creds/shop"    { capabilities = ["read"] }
    path "database/creds/shop-*"  { capabilities = ["read"] }
    path "pki/issue/shop"         { capabilities = ["update"] }
    # A CA rotation waits, for a limited time, until the team's services report the new trust bundle.
    path "pki/trust-bundle/report"    { capabilities = ["update", "delete"] }
    path "spiffe/trust_bundle/report" { capabilities = ["update", "delete"] }
identity:
  groups/shop:
    policies: [shop]
    # Do not list an administrator: the narrower paths above would override the policy admin.
    members:
      - ann
objects:
  # The owner record: where the team's services may run.
  sys/service-owners/shop:
    runs_on:
      - { hosts: web }
      - { github: { repository: acme/shop, branch: main } }
