import type { X509Certificate } from 'node:crypto';
// In Node 24, `toLegacyObject` leaves `tls.createSecureContext` undefined for the whole process unless `node:tls` was loaded first.
import 'node:tls';

/** What a certificate says of its holder. */
export interface HolderNames {
  readonly commonName: string;
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
  readonly organizationalUnits: readonly string[];
}

const kinds = { dns: 'DNS', emails: 'email', uris: 'URI' } as const;

export function namesOf(certificate: X509Certificate): HolderNames {
  const subject = certificate.toLegacyObject().subject;
  const listed = (value: unknown): readonly string[] =>
    Array.isArray(value) ? value.map(String) : typeof value === 'string' ? [value] : [];
  const alternatives = alternativeNames(certificate.subjectAltName ?? '');
  const of = (kind: string): readonly string[] =>
    alternatives.filter((name) => name.kind === kind).map((name) => name.value);
  return {
    commonName: listed(subject.CN).at(-1) ?? '',
    organizationalUnits: listed(subject.OU),
    dns: of(kinds.dns),
    emails: of(kinds.emails),
    uris: of(kinds.uris),
  };
}

/** Node writes a name that holds a comma or a quote as a JSON string, so that none can pass for two. */
function alternativeNames(text: string): readonly { readonly kind: string; readonly value: string }[] {
  const names = text.matchAll(/(?:^|, )([\w ]+):("(?:[^"\\]|\\.)*"|[^,]*)/g);
  return [...names].map(([, kind = '', value = '']) => ({
    kind,
    value: value.startsWith('"') ? String(JSON.parse(value)) : value,
  }));
}
