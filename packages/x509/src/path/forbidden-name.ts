// Checks a new certificate against the name constraints of the CAs above it.
import { LockstepError } from '@lockstep/contract/errors';
import { chargeWorkBudget, withWorkBudgetSync } from '@lockstep/contract/work-budget';
import { formatIpAddress } from '../general-names.ts';
import * as oids from '../oids.ts';
import type { ParsedCertificate } from '../parse-certificate.ts';
import { forms, type GeneralName, getHostnamesFromCommonName, satisfiesNameConstraints } from './name-constraints.ts';
import { parseCertificateForPathValidation } from './path-certificate.ts';

/** Reports whether a CA certificate has the name constraints extension. */
export function hasNameConstraints({ extensions }: ParsedCertificate): boolean {
  return extensions.some(({ id }) => oids.nameConstraints.equals(id));
}

/**
 * Describes the first name of a certificate that a CA's name constraints forbid (RFC 5280, section 4.2.1.10).
 *
 * @param certificate - The DER certificate.
 * @param authorities - The DER certificates of the CAs above it.
 * @returns A phrase such as `"a.test" is outside the name constraints of the CA (permitted: b.test)`. It is undefined
 *   if all names are allowed, or if a certificate is too malformed or too large to check.
 */
export function describeForbiddenName(certificate: Uint8Array, authorities: readonly Uint8Array[]): string | undefined {
  try {
    return withWorkBudgetSync(() => findViolation(certificate, authorities));
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

function findViolation(certificate: Uint8Array, authorities: readonly Uint8Array[]): string | undefined {
  const parsed = parseCertificateForPathValidation(certificate, 'certificate');
  const names = [...parsed.generalNames, ...(parsed.isAuthority ? [] : getHostnamesFromCommonName(parsed))];
  for (const authority of authorities) {
    const { nameConstraints } = parseCertificateForPathValidation(authority, 'issuer');
    if (nameConstraints === undefined) continue;
    const { permitted, excluded } = nameConstraints;
    chargeWorkBudget('checking name constraints', 50 * names.length * (permitted.length + excluded.length));
    const name = names.find((one) => !satisfiesNameConstraints(one, nameConstraints));
    if (name === undefined) continue;
    const rules = Object.entries({ permitted, excluded }).flatMap(([kind, subtrees]) => {
      const bases = subtrees.filter(({ form }) => form === name.form).map(formatName);
      return bases.length === 0 ? [] : `${kind}: ${bases.join(', ')}`;
    });
    return `"${formatName(name)}" is outside the name constraints of the CA (${rules.join('; ')})`;
  }
  return undefined;
}

function formatName({ form, value }: GeneralName): string {
  if (form === forms.dns || form === forms.email || form === forms.uri) return value;
  if (form !== forms.ip) return form === forms.directory ? 'a distinguished name' : 'another kind of name';
  const bytes = Buffer.from(value, 'latin1');
  // A constraint is an address followed by its mask.
  const size = bytes.length <= 8 ? 4 : 16;
  const address = formatIpAddress(bytes.subarray(0, size));
  return bytes.length === size ? address : `${address}/${formatIpAddress(bytes.subarray(size))}`;
}
