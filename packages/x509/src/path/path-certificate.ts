import { hash } from 'node:crypto';
import { DerReader } from '../der-reader.ts';
import * as oids from '../oids.ts';
import { type ParsedCertificate, parseCertificate } from '../parse-certificate.ts';
import { canonicalizeDistinguishedName } from './distinguished-name.ts';
import {
  type GeneralName,
  readGeneralName,
  readNameConstraints,
  type NameConstraintSubtrees,
  getSubjectNames,
} from './name-constraints.ts';
import type { PolicyExtensions } from './policies.ts';

/** A certificate with the fields that path validation needs. Key identifiers and DER object identifiers are in hex. */
export interface PathValidationCertificate extends ParsedCertificate {
  readonly fingerprint: string;
  /** Subject and issuer names, normalized by `canonicalizeDistinguishedName`. */
  readonly subjectName: string;
  readonly issuerName: string;
  readonly isSelfIssued: boolean;
  readonly keyId: string | undefined;
  readonly authorityKeyId: string | undefined;
  readonly signsCertificates: boolean;
  readonly signsCrls: boolean;
  /** Extended key usages; undefined if they are not restricted. */
  readonly purposes: ReadonlySet<string> | undefined;
  /** The subject and its alternative names. */
  readonly generalNames: readonly GeneralName[];
  readonly nameConstraints: NameConstraintSubtrees | undefined;
  readonly policy: PolicyExtensions;
  readonly hasUnknownCriticalExtension: boolean;
}

const keyCertSign = 0x04;
const crlSign = 0x02;

/**
 * Parses a DER certificate for path validation.
 *
 * @throws {LockstepError} `invalid-input`, naming `field`, if the certificate is malformed or its key is unsupported.
 */
export function parseCertificateForPathValidation(der: Uint8Array, field: string): PathValidationCertificate {
  const parsed = parseCertificate(der, field);
  requireConsistentHeader(parsed, field);
  const extensions = new Extensions(parsed, field);
  const subjectName = canonicalizeDistinguishedName(parsed.subject);
  const issuerName = canonicalizeDistinguishedName(parsed.issuer);
  const usage = extensions.take(oids.keyUsage, (from) => from.next(0x03).content[1] ?? 0) ?? 0xff;
  const authorityKeyId = extensions.take(oids.authorityKeyIdentifier, (from) => from.enter(0x30).optional(0x80));
  // Mark basicConstraints as recognized, so that it is not rejected as an unknown critical extension.
  // `parseCertificate` has already read it.
  extensions.take(oids.basicConstraints, (from) => from.next(0x30));
  const fields = {
    fingerprint: hash('sha256', der),
    subjectName,
    issuerName,
    isSelfIssued: subjectName === issuerName,
    keyId: extensions.take(oids.subjectKeyIdentifier, (from) => hex(from.next(0x04).content)),
    authorityKeyId: authorityKeyId === undefined ? undefined : hex(authorityKeyId.content),
    signsCertificates: parsed.isAuthority && (usage & keyCertSign) !== 0,
    signsCrls: parsed.isAuthority && (usage & crlSign) !== 0,
    purposes: extensions.take(oids.extendedKeyUsage, (from) => new Set(from.enter(0x30).readAll(readOid))),
    generalNames: [...getSubjectNames(parsed.subject), ...extensions.takeList(oids.subjectAltName, readGeneralName)],
    nameConstraints: extensions.take(oids.nameConstraints, (from) => readNameConstraints(from.enter(0x30))),
    policy: readPolicyExtensions(extensions),
  };
  return { ...parsed, ...fields, hasUnknownCriticalExtension: extensions.hasCritical };
}

/** Checks the version and that the inner and outer signature algorithms match (RFC 5280 §4.1.1.2 and §4.1.2.1). */
function requireConsistentHeader({ tbs, algorithm, extensions }: ParsedCertificate, field: string): void {
  const reader = new DerReader(tbs, field).enter(0x30);
  const version = 1 + (reader.peek === 0xa0 ? readCount(reader.enter(0xa0), 0x02) : 0);
  if (version > 3 || (version < 3 && extensions.length > 0))
    reader.refuse('the version must be 3, or lower without extensions');
  reader.next(0x02);
  if (Buffer.compare(reader.next(0x30).whole, algorithm) !== 0) reader.refuse('the two signature algorithms differ');
}

function readPolicyExtensions(extensions: Extensions): PolicyExtensions {
  const [requireExplicitPolicy = Infinity, inhibitPolicyMapping = Infinity] =
    extensions.take(oids.policyConstraints, (from) => {
      const constraints = from.enter(0x30);
      const counts = [0x80, 0x81].map((tag) => (constraints.peek === tag ? readCount(constraints, tag) : undefined));
      constraints.finish();
      return counts;
    }) ?? [];
  return {
    policies: new Set(extensions.takeList(oids.certificatePolicies, (from) => readOid(from.enter(0x30)))),
    mappings: extensions.takeList(oids.policyMappings, (from) => {
      const mapping = from.enter(0x30);
      return { from: readOid(mapping), to: readOid(mapping) };
    }),
    requireExplicitPolicy,
    inhibitPolicyMapping,
    inhibitAnyPolicy: extensions.take(oids.inhibitAnyPolicy, (from) => readCount(from, 0x02)) ?? Infinity,
  };
}

/** Tracks which extensions of a certificate have not been read yet. Used to detect unrecognized critical extensions. */
class Extensions {
  readonly #byId = new Map<string, { readonly isCritical: boolean; readonly value: DerReader }>();

  constructor({ extensions }: ParsedCertificate, field: string) {
    for (const { der } of extensions) {
      const reader = new DerReader(der, field).enter(0x30);
      const id = readOid(reader);
      if (this.#byId.has(id)) reader.refuse('an extension appears twice');
      this.#byId.set(id, { isCritical: reader.peek === 0x01 && reader.boolean(), value: reader.enter(0x04) });
      reader.finish();
    }
  }

  get hasCritical(): boolean {
    return [...this.#byId.values()].some(({ isCritical }) => isCritical);
  }

  take<T>(id: Buffer, read: (from: DerReader) => T): T | undefined {
    const extension = this.#byId.get(hex(id));
    if (extension === undefined) return undefined;
    this.#byId.delete(hex(id));
    const result = read(extension.value);
    extension.value.finish();
    return result;
  }

  takeList<T>(id: Buffer, read: (from: DerReader) => T): readonly T[] {
    return this.take(id, (from) => from.enter(0x30).readAll(read)) ?? [];
  }
}

function readCount(from: DerReader, tag: number): number {
  const { content } = from.next(tag);
  if ((content[0] ?? 0x80) >= 0x80) from.refuse('a count is empty or negative');
  return Number.parseInt(hex(content), 16);
}

const readOid = (from: DerReader): string => hex(from.next(0x06).whole);
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
