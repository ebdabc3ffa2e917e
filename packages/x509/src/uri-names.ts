import { DerReader } from './der-reader.ts';
import { getExtensionValue } from './extensions.ts';
import * as oids from './oids.ts';
import { forms } from './path/name-constraints.ts';
import type { PathValidationCertificate } from './path/path-certificate.ts';

/**
 * Returns the alternative names of one form as Latin-1 text (RFC 5280, section 4.2.1.6).
 * Unlike `generalNames`, they keep their case, and omit the subject's email addresses.
 *
 * @throws {LockstepError} `invalid-input`, naming `field`, if the extension is malformed.
 */
export function readAlternativeNames(
  { extensions }: PathValidationCertificate,
  form: 'dns' | 'email' | 'uri',
  field: string,
): readonly string[] {
  const extension = extensions.find(({ id }) => oids.subjectAltName.equals(id));
  if (extension === undefined) return [];
  return new DerReader(getExtensionValue(extension), field)
    .enter(0x30)
    .readAll((names) => names.any())
    .filter(({ tag }) => tag === forms[form])
    .map(({ content }) => Buffer.from(content).toString('latin1'));
}

/** Returns the URIs among the alternative names. See {@link readAlternativeNames}. */
export function readUris(certificate: PathValidationCertificate, field: string): readonly string[] {
  return readAlternativeNames(certificate, 'uri', field);
}
