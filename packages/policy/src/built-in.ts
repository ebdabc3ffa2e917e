/** Name of the policy that allows everything. It has no text and cannot be changed or deleted. */
export const rootPolicyName = 'root';
/** Name of the policy attached to every token that does not opt out. It can be changed but not deleted. */
export const defaultPolicyName = 'default';

/** Name of the policy for single-use wrapping tokens, which allows retrieving only the wrapped response. */
export const responseWrappingPolicyName = 'response-wrapping';
export const responseWrappingPolicyText = `path "cubbyhole/response" {
  capabilities = ["create", "read"]
}
path "sys/wrapping/unwrap" {
  capabilities = ["update"]
}
`;

/** Initial text of the `default` policy, which lets a token manage itself and its own resources. */
export const defaultPolicyText = `# Allow tokens to look up their own properties
path "auth/token/lookup-self" {
  capabilities = ["read"]
}

# Allow tokens to renew themselves
path "auth/token/renew-self" {
  capabilities = ["update"]
}

# Allow tokens to revoke themselves
path "auth/token/revoke-self" {
  capabilities = ["update"]
}

# Allow a token to ask what it may do
path "sys/capabilities-self" {
  capabilities = ["update"]
}

# Allow a token to see all that it may do, as consoles ask
path "sys/internal/ui/resultant-acl" {
  capabilities = ["read"]
}

# Allow a token to look up whom it belongs to
path "identity/entity/id/{{identity.entity.id}}" {
  capabilities = ["read"]
}
path "identity/entity/name/{{identity.entity.name}}" {
  capabilities = ["read"]
}

# Allow a token to look up and renew a lease whose id it knows
path "sys/leases/lookup" {
  capabilities = ["update"]
}
path "sys/renew" {
  capabilities = ["update"]
}
path "sys/leases/renew" {
  capabilities = ["update"]
}

# Allow a token to keep values that nobody else sees
path "cubbyhole/*" {
  capabilities = ["create", "read", "update", "delete", "list"]
}

# Allow a token to hash values
path "sys/tools/hash" {
  capabilities = ["update"]
}
path "sys/tools/hash/*" {
  capabilities = ["update"]
}

# Allow a token to wrap values, and to look up and unwrap what it was given
path "sys/wrapping/wrap" {
  capabilities = ["update"]
}
path "sys/wrapping/lookup" {
  capabilities = ["update"]
}
path "sys/wrapping/unwrap" {
  capabilities = ["update"]
}

# Allow a token to log its entity in to the OIDC clients to which it is assigned
path "identity/oidc/provider/+/authorize" {
  capabilities = ["read", "update"]
}
`;

/**
 * The first line of a policy that the server derives from a team. The text marks such a policy and its name does not,
 * because an ordinary policy may also have a name below `team/`.
 */
export const teamPolicyHeader =
  '# Derived from a team. These rules only add to those of other policies, and override no deny.\n';
