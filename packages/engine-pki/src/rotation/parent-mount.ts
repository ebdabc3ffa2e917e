// A child's requests to its parent mount. `serve-child.ts` answers them.
import { formatGoDuration } from '@lockstep/contract/duration';
import { assert, fieldError, LockstepError } from '@lockstep/contract/errors';
import { filterYielding } from '@lockstep/contract/work-budget';
import { isMisdated } from '@lockstep/x509/ca-time';
import { isIssuedBy, parseCertificate } from '@lockstep/x509/parse-certificate';
import { isSameKey } from '@lockstep/x509/public-key';
import { formatIsoTime } from '../iso-time.ts';
import { createIssuerRecord } from '../issuers/generate-root.ts';
import type { RotationDraft } from './draft.ts';
import { encodeCertificate, readParentIssuers } from './parent-issuers.ts';
import { getLifetime, isCompromised, needsReplacement } from './plan.ts';
import { requireKeptConstraints } from './rules.ts';
import type { DelegationTerms } from './serve-child.ts';
import { revokeAtParent, taintIssuer } from './taint.ts';

/**
 * Copies the parent's CA certificates, so that the child's chains and trust bundle follow the parent's rotation. Also
 * taints the child's issuers that the parent no longer vouches for, and has it revoke those that an operator revoked here.
 */
export async function followParent(draft: RotationDraft): Promise<void> {
  const { call } = draft;
  const own = draft.issuers.filter(
    ({ issuer }) => issuer.record.keyId !== '' && issuer.certificate.notAfterMs > call.now,
  );
  const parent = await readParentIssuers(call, draft.config, own);
  const trusted = [...parent.roots, ...parent.intermediates];
  const revoked = parent.revoked.map((text) => parseCertificate(Buffer.from(text, 'base64'), 'issuer'));
  const distrusted = await filterYielding(draft.issuers, ({ issuer: { record, certificate } }) => {
    if (record.keyId !== '' || trusted.includes(Buffer.from(record.certificate).toString('base64'))) return false;
    return revoked.some((ca) => isSameKey(ca.publicKey, certificate.publicKey) || isIssuedBy(certificate, ca));
  });
  for (const { id, issuer } of distrusted) {
    // A revoked CA stays, so that this mount's own children learn of it. The certificates for and by its key are deleted.
    if (!parent.revoked.includes(Buffer.from(issuer.record.certificate).toString('base64'))) draft.deleteIssuer(id);
    else if (issuer.record.revokedAtMs === undefined)
      draft.updateIssuer(id, { mayIssue: false, revokedAtMs: call.now });
  }
  for (const entry of own) {
    const certificate = encodeCertificate(entry);
    if (entry.issuer.record.revokedAtMs !== undefined && parent.revocable.includes(certificate))
      await revokeAtParent(draft, entry);
    const endMs = parent.trustEndsMs[certificate];
    if (endMs !== undefined && !isCompromised(draft, entry))
      await taintIssuer(draft, entry, Math.max(0, Math.floor((endMs - call.now) / 1000)));
  }
  for (const text of trusted) {
    const certificate = Buffer.from(text, 'base64');
    const trust = parent.roots.includes(text) ? { trust: 'parent' } : undefined;
    const held = draft.issuers.find(({ issuer }) => certificate.equals(issuer.record.certificate));
    if (held === undefined) {
      if (isMisdated(call, parseCertificate(certificate, 'issuer').notBeforeMs)) continue;
      draft.requireRoom(1);
      draft.addIssuer(createIssuerRecord({ name: '', keyId: '', certificate, ...trust }));
    } else if (trust !== undefined && (held.issuer.record.trust ?? 'none') === 'none')
      draft.updateIssuer(held.id, trust);
  }
}

/** Throws unless the parent would sign a successor that is useful and widens no constraint. */
export async function checkParent(draft: RotationDraft): Promise<void> {
  const { config, current } = draft;
  const terms = (await draft.sendToParent({
    operation: 'read',
    path: 'delegation/terms',
    data: {},
  })) as DelegationTerms;
  const source = `the delegation in "${config.parent}"`;
  if (config.ttlSeconds > terms.maxTtlSeconds)
    throw fieldError('ttl', `must be at most ${formatGoDuration(terms.maxTtlSeconds)}, the max_ttl of ${source}`);
  if (current === undefined) return;
  requireKeptConstraints(
    current.issuer.certificate,
    terms.extensions.map((text) => Buffer.from(text, 'base64')),
    source,
  );
  if (
    terms.isRotating ||
    needsReplacement(draft, current) ||
    terms.notAfterMs > (await getLifetime(draft, current)).endMs
  )
    return;
  throw new LockstepError(
    'failed-precondition',
    `the CA of "${config.parent}" expires at ${formatIsoTime(terms.notAfterMs)}, so no successor can outlast the current CA; rotate the parent`,
  );
}

/** Returns the DER certificate that the parent signs for a PEM CSR. */
export async function requestCertificate(draft: RotationDraft, csr: string): Promise<Buffer> {
  const data = { csr, ttl: draft.config.ttlSeconds };
  const { certificate } = await draft.sendToParent({ operation: 'write', path: 'delegation/sign', data });
  assert(typeof certificate === 'string', 'the parent must return a certificate');
  return Buffer.from(certificate, 'base64');
}
