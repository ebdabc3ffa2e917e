/** A difference from OpenBao that lets no caller do what a policy forbids. */
interface Exception {
  /** Matches the line that reports the difference. */
  readonly pattern: RegExp;
  readonly reason: string;
}

export const exceptions: readonly Exception[] = [
  {
    pattern: /^\w+ auth\/approle\/role\/\S+\/bind-secret-id\b.* \[(?:everything|only this path.*)\]:/,
    reason: 'OpenBao documents this route, but does not serve it',
  },
  {
    pattern: /^P\w+ kv-v2\/(?:delete|undelete|destroy)\/.*\[no update\]: Lockstep 204, changed \[\];/,
    reason: '`create` suffices only if the secret does not exist, and the request then does nothing',
  },
  {
    pattern: /^P\w+ identity\/(?:group-)?alias\S* .*"custom_metadata":\{"\w+":"86413"\}/,
    reason: 'Lockstep stores custom metadata on every kind of alias, and does not interpret it',
  },
  {
    pattern: /^P\w+ sys\/loggers\/[\w-]+ .*OpenBao 400 .*logger .* not found/,
    reason: 'the servers have different loggers',
  },
  {
    pattern: /^P\w+ sys\/(?:renew|revoke)\S* .*\[(?:everything|only this path.*)\]: .*OpenBao 404 .*unsupported path$/,
    reason: 'OpenBao has removed the legacy lease paths; a `deny` on `sys/leases` must still bind them',
  },
  {
    pattern: /^POST auth\/(?:jwt|oidc)\/role\/old .*\{"role_type":"oidc"\}.*OpenBao 400 'allowed_redirect_uris'/,
    reason: "an update without `role_type` keeps the role's type, while OpenBao assumes `oidc`",
  },
  {
    pattern: /^P\w+ identity\/group-alias\S* .*OpenBao 400 combination of mount and group alias name is already in use/,
    reason: 'a repeated write of a group alias updates it, so that the write can be retried',
  },
  {
    pattern: /^(?:GET|HEAD) sys\/(?:health|seal-status)\/ .*: Lockstep 200, changed \[\];/,
    reason: 'these routes need no token, and a trailing slash does not change that',
  },
  {
    pattern: /^PATCH pki\/issuer\/old .* \[everything\]: Lockstep 200, changed \[pki\/issuer\/old\]; OpenBao 200$/,
    reason: "both servers accept the update, and Lockstep also rebuilds the issuer's `ca_chain`",
  },
];
