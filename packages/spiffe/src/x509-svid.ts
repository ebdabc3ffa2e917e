import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { readKeyUsage } from '@lockstep/x509/extensions';
import { ChainBuilder } from '@lockstep/x509/path/chain-builder';
import { parseCertificateForPathValidation } from '@lockstep/x509/path/path-certificate';
import { readUris } from '@lockstep/x509/uri-names';
import type { TrustBundle } from './bundle.ts';
import { parseSpiffeId, type SpiffeId } from './spiffe-id.ts';

export interface X509SvidRequirements {
  readonly trustDomain: string;
  /** The bundle of `trustDomain`, and of no other domain. */
  readonly bundle: TrustBundle;
  /** The extended key usage that the chain must allow, as a DER object identifier. */
  readonly purpose: Buffer;
  /** Validation time, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** The ID of a valid SVID. */
export interface VerifiedSvid extends SpiffeId {
  /** The key of the bundle that vouches for the SVID: a root's key, or a JWT key. */
  readonly authority: KeyObject;
  /** The DER certificates above an X.509-SVID in its verified path. */
  readonly issuers?: readonly Uint8Array[];
}

/**
 * Validates an X.509-SVID (X509-SVID §5), and returns its ID. The caller must have checked that the peer holds the key.
 *
 * @param chain - DER certificates, leaf first.
 * @throws {LockstepError} `invalid-input` with the reason. The message contains nothing from the certificate.
 */
export function verifyX509Svid(
  [der = new Uint8Array(), ...issuers]: readonly Uint8Array[],
  { trustDomain, bundle, purpose, nowMs }: X509SvidRequirements,
): VerifiedSvid {
  const leaf = parseCertificateForPathValidation(der, field);
  const usages = readKeyUsage(leaf.extensions, field);
  if (leaf.isAuthority || usages.includes('certsign') || usages.includes('crlsign'))
    throw invalid('is a CA certificate, not a leaf');
  if (!usages.includes('digitalsignature')) throw invalid('lacks the key usage digitalSignature');
  const [uri = '', ...others] = readUris(leaf, field);
  const id = parseSpiffeId(uri);
  if (id === undefined || others.length > 0) throw invalid('must have exactly one URI, a SPIFFE ID with a path');
  if (id.trustDomain !== trustDomain) throw invalid(`is not of the trust domain ${trustDomain}`);
  if (nowMs > leaf.notAfterMs) throw invalid('has expired');
  if (nowMs < leaf.notBeforeMs) throw invalid('is not valid yet');
  const intermediates = issuers.map((issuer) => parseCertificateForPathValidation(issuer, field));
  const chains = new ChainBuilder({ leaf, intermediates, purpose, nowMs });
  const root = bundle.roots.find(({ certificate }) => chains.build(certificate).length > 0);
  if (root === undefined) throw invalid(`has no valid chain to a root of ${trustDomain}`);
  const [path = []] = chains.build(root.certificate);
  return { ...id, authority: root.key, issuers: path.slice(1).map((issuer) => issuer.der) };
}

const field = 'X.509-SVID';
const invalid = (reason: string): LockstepError => new LockstepError('invalid-input', `the ${field} ${reason}`);
