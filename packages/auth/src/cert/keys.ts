/** State key of the mount's configuration. A cert mount also stores CRLs and roles (see roles/role-name.ts). */
export const configKey = 'config';
export const crlPrefix = 'crl/';

export function crlKey(name: string): string {
  return `${crlPrefix}${name}`;
}

/** Empty marker rewritten on every CRL change, so that a login checked against outdated CRLs is retried. */
export const crlVersionKey = 'crl-edition';
