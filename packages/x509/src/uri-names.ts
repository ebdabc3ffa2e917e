import { DerReader } from './der-reader.ts';
import { getExtensionValue } from './extensions.ts';
import * as oids from './oids.ts';
import type { PathValidationCertificate } from './path/path-certificate.ts';

const uriTag = 0x86;

/**
 * Returns the URIs among the alternative names (RFC 5280, section 4.2.1.6).
 * Unlike `generalNames`, they keep their case.
 *
 * @throws {LockstepError} `invalid-input`, naming `field`, if the extension is malformed.
 */
export function readUris({ extensions }: PathValidationCertificate, field: string): readonly string[] {
  const extension = extensions.find(({ id }) => oids.subjectAltName.equals(id));
  if (extension === undefined) return [];
  return new DerReader(getExtensionValue(extension), field)
    .enter(0x30)
    .readAll((names) => names.any())
    .filter(({ tag }) => tag === uriTag)
    .map(({ content }) => Buffer.from(content).toString('latin1'));
}
