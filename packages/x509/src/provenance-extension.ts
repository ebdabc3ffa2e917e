// Carries a certificate's signed links as a dnQualifier in subjectDirectoryAttributes (RFC 5280, section 4.2.1.8). The
// subject must stay the same at each renewal, and Go rejects a private extension with a UUID-based OID.
import { buildSingleElementSet, type Der, octetString, oid, printableString, sequence } from './der.ts';
import { DerReader } from './der-reader.ts';
import { getExtensionValue, type RawExtension } from './extensions.ts';
import { subjectDirectoryAttributes } from './oids.ts';

const dnQualifier = oid('2.5.4.46');

/**
 * Builds the non-critical extension.
 *
 * @param signed - Base64. It becomes the first attribute, which is the only one that a login reads.
 * @param requested - The extensions of a CSR. Its directory attributes follow, because an extension may appear only
 *   once.
 */
export function buildProvenanceExtension(signed: string, requested: readonly RawExtension[] = []): Der {
  const others = requested
    .filter(({ id }) => subjectDirectoryAttributes.equals(id))
    .map((one) => new DerReader(getExtensionValue(one), 'subjectDirectoryAttributes').next(0x30).content);
  const attribute = sequence(dnQualifier, buildSingleElementSet(printableString(signed)));
  return sequence(subjectDirectoryAttributes, octetString(sequence(attribute, ...others)));
}

/**
 * Reads the parts of a certificate that lead to its origin. It neither parses the key nor verifies anything.
 *
 * @returns The serial number in lower-case hex, the DER of the TBSCertificate and the SubjectPublicKeyInfo, and the
 *   text at the end of the extension, or an empty string.
 * @throws {LockstepError} `invalid-input` if the certificate is malformed.
 */
export function readCertificateOrigin(der: Uint8Array): {
  readonly serial: string;
  readonly tbs: Uint8Array;
  readonly spki: Uint8Array;
  readonly signed: string;
} {
  const outer = new DerReader(der, 'certificate').enter(0x30);
  const tbs = outer.next(0x30);
  const reader = outer.inside(tbs);
  reader.optional(0xa0);
  const serial = Buffer.from(reader.next(0x02).content).toString('hex');
  // The signature algorithm, the issuer, the validity and the subject.
  for (let skipped = 0; skipped < 4; skipped++) reader.any();
  const spki = reader.next(0x30).whole;
  const extensions = reader.peek === 0xa3 ? reader.enter(0xa3).enter(0x30) : undefined;
  const extension = extensions
    ?.readAll((list) => list.enter(0x30))
    .find((one) => subjectDirectoryAttributes.equals(one.any().whole));
  return { serial: serial.replace(/^00(?=.)/, ''), tbs: tbs.whole, spki, signed: extension ? readText(extension) : '' };
}

function readText(extension: DerReader): string {
  try {
    const attribute = extension.enter(0x04).enter(0x30).enter(0x30);
    attribute.next(0x06);
    return Buffer.from(attribute.enter(0x31).next(0x13).content).toString('latin1');
  } catch {
    // Other CAs put other attributes into this extension.
    return '';
  }
}
