// A child's requests to its parent mount. `serve-child.ts` answers them.
import { formatGoDuration } from '@lockstep/contract/duration';
import { assert, fieldError, LockstepError } from '@lockstep/contract/errors';
import { filterYielding } from '@lockstep/contract/work-budget';
import { isMisdated } from '@lockstep/x509/ca-time';
import { isIssuedBy, type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { isSameKey } from '@lockstep/x509/public-key';
import { formatIsoTime } from '../iso-time.ts';
import { createIssuerRecord } from '../issuers/generate-root.ts';
import type { IssuerEntry } from '../issuers/issuer-chains.ts';
import type { RotationDraft } from './draft.ts';
import { encodeCertificate, type ParentIssuers, readParentIssuers } from './parent-issuers.ts';
import { getLifetime, isCompromised, needsReplacement } from './plan.ts';
import { requireKeptConstraints } from './rules.ts';
import type { DelegationTerms } from './serve-child.ts';
import { taintIssuer } from './taint.ts';

/**
 * Brings a child mount's issuers up to date with its parent, so that the child's chains and trust bundle follow the
 * parent's rotation. The child has two kinds of issuers: its own, whose keys it holds, and copies of CA certificates,
 * which have no key.
 */
export async function followParent(draft: RotationDraft): Promise<void> {
  const { call } = draft;
  const ownIssuers = draft.issuers.filter((entry) => hasKey(entry) && entry.issuer.certificate.notAfterMs > call.now);
  const parent = await readParentIssuers(call, draft.config, ownIssuers);
  const trustedCertificates = [...parent.roots, ...parent.intermediates];

  // Stop trusting the copies that depend on a CA that the parent has revoked.
  const revokedCas = parent.revoked.map((encoded) => parseCertificate(Buffer.from(encoded, 'base64'), 'issuer'));
  const distrustedCopies = await filterYielding(draft.issuers, (entry) => {
    if (hasKey(entry) || trustedCertificates.includes(encodeCertificate(entry))) return false;
    return revokedCas.some((ca) => dependsOnKeyOf(entry.issuer.certificate, ca));
  });
  for (const entry of distrustedCopies) distrustCopy(draft, entry, parent);

  // Exchange the revocations of the child's own issuers, in both directions.
  for (const entry of ownIssuers) {
    const certificate = encodeCertificate(entry);
    const isRevokedHere = entry.issuer.record.revokedAtMs !== undefined;
    if (isRevokedHere && parent.revocable.includes(certificate)) await draft.revokeAtParent(entry);

    const trustEndMs = parent.trustEndsMs[certificate];
    if (trustEndMs !== undefined && !isCompromised(draft, entry)) {
      const graceSeconds = Math.max(0, Math.floor((trustEndMs - call.now) / 1000));
      await taintIssuer(draft, entry, graceSeconds);
    }
  }

  for (const certificate of trustedCertificates) copyParentCertificate(draft, certificate, parent);
}

function hasKey({ issuer }: IssuerEntry): boolean {
  return issuer.record.keyId !== '';
}

/** Reports whether a certificate has the same key as `ca`, or was issued by `ca`. */
function dependsOnKeyOf(certificate: ParsedCertificate, ca: ParsedCertificate): boolean {
  return isSameKey(ca.publicKey, certificate.publicKey) || isIssuedBy(certificate, ca);
}

/**
 * Marks the copy of a revoked CA as revoked. That copy stays, so that this mount's own children learn of the
 * revocation. Any other copy that depends on the revoked CA's key is deleted.
 */
function distrustCopy(draft: RotationDraft, entry: IssuerEntry, parent: ParentIssuers): void {
  const isRevokedCa = parent.revoked.includes(encodeCertificate(entry));
  if (!isRevokedCa) {
    draft.deleteIssuer(entry.id);
  } else if (entry.issuer.record.revokedAtMs === undefined) {
    draft.updateIssuer(entry.id, { mayIssue: false, revokedAtMs: draft.call.now });
  }
}

/**
 * Adds a CA certificate of the parent, unless the child has it or it is misdated. A root of the parent becomes a trust
 * anchor of the child.
 *
 * @param encoded - The certificate's DER, in base64.
 */
function copyParentCertificate(draft: RotationDraft, encoded: string, parent: ParentIssuers): void {
  const certificate = Buffer.from(encoded, 'base64');
  const isParentRoot = parent.roots.includes(encoded);
  const existing = draft.issuers.find(({ issuer }) => certificate.equals(issuer.record.certificate));
  if (existing !== undefined) {
    const { trust = 'none' } = existing.issuer.record;
    if (isParentRoot && trust === 'none') draft.updateIssuer(existing.id, { trust: 'parent' });
    return;
  }

  const { notBeforeMs } = parseCertificate(certificate, 'issuer');
  if (isMisdated(draft.call, notBeforeMs)) return;
  draft.requireRoom(1);
  const copy = { name: '', keyId: '', certificate };
  draft.addIssuer(createIssuerRecord(isParentRoot ? { ...copy, trust: 'parent' } : copy));
}

/** Throws unless the parent would sign a successor that outlasts the current CA and widens none of its constraints. */
export async function checkParent(draft: RotationDraft): Promise<void> {
  const { config, current } = draft;
  const terms = await readDelegationTerms(draft);
  const source = `the delegation in "${config.parent}"`;
  if (config.ttlSeconds > terms.maxTtlSeconds)
    throw fieldError('ttl', `must be at most ${formatGoDuration(terms.maxTtlSeconds)}, the max_ttl of ${source}`);
  if (current === undefined) return;

  const extensions = terms.extensions.map((encoded) => Buffer.from(encoded, 'base64'));
  requireKeptConstraints(current.issuer.certificate, extensions, source);

  // A rotating parent will get a CA that expires later. A compromised or misdated CA needs a successor of any lifetime.
  if (terms.isRotating || needsReplacement(draft, current)) return;
  const lifetime = await getLifetime(draft, current);
  if (terms.notAfterMs > lifetime.endMs) return;
  throw new LockstepError(
    'failed-precondition',
    `the CA of "${config.parent}" expires at ${formatIsoTime(terms.notAfterMs)}, ` +
      'so no successor can outlast the current CA; rotate the parent',
  );
}

/** Returns the DER certificate that the parent signs for a PEM CSR. */
export async function requestCertificate(draft: RotationDraft, csr: string): Promise<Buffer> {
  const data = { csr, ttl: draft.config.ttlSeconds };
  const { certificate } = await draft.sendToParent({ operation: 'write', path: 'delegation/sign', data });
  assert(typeof certificate === 'string', 'the parent must return a certificate');
  return Buffer.from(certificate, 'base64');
}

export async function readDelegationTerms(draft: RotationDraft): Promise<DelegationTerms> {
  return (await draft.sendToParent({ operation: 'read', path: 'delegation/terms', data: {} })) as DelegationTerms;
}
