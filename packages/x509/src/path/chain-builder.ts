import { LockstepError } from '@lockstep/contract/errors';
import { pathValidationCostMax, pathValidationCostPerSignature } from '../limits.ts';
import { isSignedBy } from '../parse-certificate.ts';
import { getHostnamesFromCommonName, satisfiesNameConstraints } from './name-constraints.ts';
import type { PathValidationCertificate } from './path-certificate.ts';
import { satisfiesCertificatePolicies } from './policies.ts';

/** Maximum number of presented intermediates considered during path building. */
const intermediateCertificatesMax = 8;

/** A certification path, from the leaf to the trust anchor. */
export type Chain = readonly PathValidationCertificate[];

export interface ChainBuilderOptions {
  readonly leaf: PathValidationCertificate;
  /** Untrusted intermediate certificates, in any order. */
  readonly intermediates: readonly PathValidationCertificate[];
  /** The extended key usage that every certificate must allow, as a DER object identifier. */
  readonly purpose: Buffer;
  /** Validation time, in milliseconds since the Unix epoch. Undefined ignores the validity periods. */
  readonly nowMs: number | undefined;
}

/** The anyExtendedKeyUsage OID (2.5.29.37.0) as hex DER. */
const anyPurpose = '0604551d2500';

/**
 * Builds and validates chains from a leaf certificate to a trust anchor (RFC 5280 §6.1). Also enforces the anchor's
 * validity period and constraints. Does not check revocation.
 *
 * The search starts at the anchor, to avoid verifying signatures with untrusted keys. `pathValidationCostMax` limits
 * the total work of one builder.
 */
export class ChainBuilder {
  readonly #leaf: PathValidationCertificate;
  readonly #request: ChainBuilderOptions;
  readonly #candidates: readonly PathValidationCertificate[];
  readonly #chainsByAnchor = new Map<string, readonly Chain[]>();
  #workLeft = pathValidationCostMax;

  constructor(request: ChainBuilderOptions) {
    this.#leaf = request.leaf;
    this.#request = request;
    const issuers = request.intermediates.slice(0, intermediateCertificatesMax).filter((one) => one.signsCertificates);
    this.#candidates = [request.leaf, ...issuers].filter((one) => this.#isUsable(one));
  }

  /**
   * Returns every valid path to `anchor`. A leaf that is itself the anchor has a path of length one.
   *
   * @throws {LockstepError} `invalid-input` if the work limit is exceeded.
   */
  build(anchor: PathValidationCertificate): readonly Chain[] {
    if (!this.#isUsable(anchor)) return [];
    if (anchor.fingerprint === this.#leaf.fingerprint) return [[this.#leaf]];
    if (!anchor.signsCertificates) return [];
    const chains = this.#chainsByAnchor.get(anchor.fingerprint) ?? this.#extend(anchor, []);
    this.#chainsByAnchor.set(anchor.fingerprint, chains);
    return chains;
  }

  #isUsable({ notBeforeMs, notAfterMs, purposes, hasUnknownCriticalExtension }: PathValidationCertificate): boolean {
    const { nowMs, purpose } = this.#request;
    if (nowMs !== undefined && (nowMs < notBeforeMs || nowMs > notAfterMs)) return false;
    if (hasUnknownCriticalExtension) return false;
    return purposes === undefined || purposes.has(purpose.toString('hex')) || purposes.has(anyPurpose);
  }

  #extend(issuer: PathValidationCertificate, above: Chain): readonly Chain[] {
    const path = [issuer, ...above];
    return this.#candidates.flatMap((next) => {
      if (!matchesIssuer(next, issuer)) return [];
      if (next !== this.#leaf && path.some((ca) => isSameCa(ca, next))) return [];
      this.#spend(pathValidationCostPerSignature);
      if (!isSignedBy(next, issuer) || !this.#hasPermittedNames(next, path)) return [];
      if (next !== this.#leaf) return this.#extend(next, path);
      const chain = [next, ...path];
      for (const { policy } of chain) this.#spend(chain.length * (policy.policies.size + policy.mappings.length));
      return satisfiesPathLengths(path) && satisfiesCertificatePolicies(chain) ? [chain] : [];
    });
  }

  /** Checks a certificate's names against its issuers' name constraints (RFC 5280 §6.1.3 (b) and (c)). */
  #hasPermittedNames(certificate: PathValidationCertificate, issuers: Chain): boolean {
    const isLeaf = certificate === this.#leaf;
    if (certificate.isSelfIssued && !isLeaf) return true;
    return issuers.every(({ nameConstraints }) => {
      if (nameConstraints === undefined) return true;
      const names = [...certificate.generalNames, ...(isLeaf ? getHostnamesFromCommonName(certificate) : [])];
      this.#spend((names.length + 1) * (nameConstraints.permitted.length + nameConstraints.excluded.length + 1));
      return names.every((name) => satisfiesNameConstraints(name, nameConstraints));
    });
  }

  #spend(work: number): void {
    this.#workLeft -= work;
    if (this.#workLeft < 0)
      throw new LockstepError(
        'invalid-input',
        'the certificate chain is too complex to validate: it has too many possible issuers, names or policies',
      );
  }
}

function matchesIssuer(
  { issuerName, authorityKeyId }: PathValidationCertificate,
  { subjectName, keyId }: PathValidationCertificate,
): boolean {
  return (
    issuerName === subjectName && (authorityKeyId === undefined || keyId === undefined || authorityKeyId === keyId)
  );
}

/** Reports whether two certificates have the same subject and key. Used to detect path loops (RFC 4158 §2.4.2). */
function isSameCa(a: PathValidationCertificate, b: PathValidationCertificate): boolean {
  return a.subjectName === b.subjectName && Buffer.compare(a.publicKey.spki, b.publicKey.spki) === 0;
}

/** Checks path length constraints (RFC 5280 §6.1.4 (l) and (m)). `issuers` starts with the leaf's issuer. */
function satisfiesPathLengths(issuers: Chain): boolean {
  return issuers.every(
    ({ pathLength = Infinity }, index) => issuers.slice(0, index).filter((ca) => !ca.isSelfIssued).length <= pathLength,
  );
}
