// Anyone can obtain a certificate from a public CA, so a role that trusts one must say which names it accepts.
import { rootCertificates } from 'node:tls';
import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser } from '@lockstep/contract/state';
import type { UnsafeSettingRule } from '@lockstep/contract/unsafe-setting';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { rolePrefix } from '../roles/role-name.ts';
import { type TrustedCertificate, trustedCertificateCodec } from './facts.generated.ts';

const reason = 'it trusts a public CA, so anyone with a certificate of that CA could log in';
const fix = 'set allowed_dns_sans or another allowed_ field to your own names';

/** Throws `invalid-input` if a role would admit every customer of a public CA, unless the stored role already does. */
export function requireNamesForPublicCa(role: TrustedCertificate, before: TrustedCertificate | undefined): void {
  if (before?.certificate === role.certificate && !restrictsNames(before)) return;
  if (admitsOutsiders(role))
    throw new LockstepError('invalid-input', `role "${role.name}" is refused because ${reason}; ${fix}`, {
      field: 'allowed_dns_sans',
    });
}

export const publicCaRule: UnsafeSettingRule = {
  prefix: rolePrefix,
  path: 'certs/',
  find: (state, name) => {
    const stored = state.get(rolePrefix + name);
    const isUnsafe = stored !== undefined && admitsOutsiders(trustedCertificateCodec.decode(stored));
    return isUnsafe ? [{ field: 'allowed_dns_sans', reason, fix }] : [];
  },
};

function admitsOutsiders(role: TrustedCertificate): boolean {
  if (restrictsNames(role)) return false;
  const roots = listPublicRootSubjects(cacheKey);
  return parseUntrustedCertificates(role.certificate, 'certificate').some(({ ca, issuer }) => ca && roots.has(issuer));
}

function restrictsNames(role: TrustedCertificate): boolean {
  const { allowedNames, commonNames, dnsSans, emailSans, uriSans, organizations, organizationalUnits } = role;
  const lists = [allowedNames, commonNames, dnsSans, emailSans, uriSans, organizations, organizationalUnits];
  return (
    role.requiredExtensions.length > 0 ||
    lists.some((patterns) => patterns.length > 0 && patterns.every((pattern) => /[^*.@]/.test(pattern)))
  );
}

const cacheKey = new Uint8Array(0);
/** The subjects of Mozilla's root certificates, which Node.js includes. They are parsed once, on first use. */
const listPublicRootSubjects = memoizeParser(
  (): ReadonlySet<string> => new Set(rootCertificates.flatMap(parseRoot).map(({ subject }) => subject)),
);

/** A role cannot trust a certificate that the parser refuses, so such a root is omitted. */
function parseRoot(pem: string): ReturnType<typeof parseUntrustedCertificates> {
  try {
    return parseUntrustedCertificates(pem, 'certificate');
  } catch (error) {
    if (error instanceof LockstepError) return [];
    throw error;
  }
}
