/**
 * The warning of a PKI import whose root did not become a trust anchor.
 * `lockstep apply` shows it, and omits other warnings.
 */
export const untrustedRootWarning =
  'the root is not in the trust bundle; to add it, write it to issuers/import/cert with the sudo capability';
