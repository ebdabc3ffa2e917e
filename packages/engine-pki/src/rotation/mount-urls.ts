// Keeps the URLs of certificates that were issued before a mount rotated. Vault's guides put the mount's `ca` and `crl`
// paths in certificates, and those paths would otherwise serve the successor.
import type { Call } from '@lockstep/contract/engine';
import type { PkiFact, StoredUrls } from '../facts.generated.ts';
import { findIssuer, findIssuerById, getMountUrls, type ResolvedIssuer } from '../issuers/load-issuer.ts';
import { readRotationState } from './records.ts';

/**
 * Returns the issuer for the DER paths `ca`, `crl` and `crl/delta`.
 * That is the default issuer, unless rotation has replaced an unexpired one whose certificates name these paths.
 */
export function findSharedUrlIssuer({ state, now }: Call): ResolvedIssuer | undefined {
  const candidates = readRotationState(state).retirements.filter(
    ({ keyId, notAfterMs }) => keyId !== undefined && notAfterMs > now,
  );
  for (const { issuerId: id } of candidates) {
    const issuer = findIssuerById(state, id);
    if (issuer !== undefined && (issuer.record.hasSharedUrls || hasSharedPath(issuer.record.urls)))
      return { id, issuer };
  }
  return findIssuer(state, 'default');
}

/** Marks the default issuer if the mount's new `urls` no longer show that its certificates name the shared paths. */
export function buildSharedUrlFacts({ state }: Call, urls: StoredUrls): readonly PkiFact[] {
  if (hasSharedPath(urls) || !hasSharedPath(getMountUrls(state))) return [];
  const found = findIssuer(state, 'default');
  if (found === undefined) return [];
  return [{ type: 'issuerUpdated', issuerId: found.id, issuer: { ...found.issuer.record, hasSharedUrls: true } }];
}

function hasSharedPath(urls: StoredUrls | undefined): boolean {
  if (urls === undefined) return false;
  return [...urls.issuingCertificates, ...urls.crlDistributionPoints, ...urls.deltaCrlDistributionPoints].some((url) =>
    /(?<!\/issuer\/[^/]+)\/(ca|crl|crl\/delta)$/.test(url),
  );
}
