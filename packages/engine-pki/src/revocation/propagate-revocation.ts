// Records the revocation of a CA's certificate in the issuers that have it, in every PKI mount of the namespace and in
// the same transaction. Issuance then reads only its own issuer's record.
//
// The CAs further below are only reported (`findRevokingMount`). A revocation is permanent, and they become valid again
// when their signer's key gets a new certificate.
import type { Call, Decision } from '@lockstep/contract/engine';
import type { ReadableState } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';
import * as oids from '@lockstep/x509/oids';
import { isIssuedBy, parseCertificate } from '@lockstep/x509/parse-certificate';
import { findCertificate } from '../certificates/inventory.ts';
import { addRevocationEvents } from '../events/certificate-events.ts';
import type { PkiFact } from '../facts.generated.ts';
import { loadIssuers } from '../issuers/issuer-chains.ts';
import { findIssuerById } from '../issuers/load-issuer.ts';
import { revokeInOtherMounts, type RevokingDecision } from './revoke-in-other-mounts.ts';
import { decideIssuerRevocations, selectIssuers } from './revoked-issuers.ts';

/** Completes a handler's decision with the events of its revocations, and with their effect on issuers. */
export function withRevocationEffects<Values>(
  handle: (call: Call, values: Values) => RevokingDecision | Promise<RevokingDecision>,
): (call: Call, values: Values) => Promise<Decision<PkiFact>> {
  return async (call, values) => {
    const decided = await handle(call, values);
    const { facts = [], revokedAtParent = [] } = decided;
    const decision = addRevocationEvents(call.state, decided);
    if (!facts.some(isRevocation) && revokedAtParent.length === 0) return decision;
    return await propagateRevocation(call, decision, [
      ...(await listRevokedCas(call.state, facts)),
      ...revokedAtParent,
    ]);
  };
}

function isRevocation({ type }: PkiFact): boolean {
  return type === 'certificateRevoked' || type === 'revocationImported';
}

async function propagateRevocation(
  call: Call,
  decision: Decision<PkiFact>,
  certificates: readonly string[],
): Promise<Decision<PkiFact>> {
  const { facts = [], events = [], parentFacts = [] } = decision;
  if (certificates.length === 0) return decision;

  // The stored record of an issuer that the decision changes is out of date.
  const changedIds = new Set(
    facts.flatMap((fact) => (fact.type === 'issuerUpdated' || fact.type === 'issuerDeleted' ? [fact.issuerId] : [])),
  );
  const unchanged = (await loadIssuers(call.state)).filter(({ id }) => !changedIds.has(id));
  const own = decideIssuerRevocations(selectIssuers(unchanged, certificates), call.now);
  const childFacts = await revokeInOtherMounts(call.delegation, certificates);
  return {
    ...decision,
    facts: [...facts, ...(own.facts ?? [])],
    events: [...events, ...(own.events ?? [])],
    ...(childFacts.length > 0 && { parentFacts: [...parentFacts, ...childFacts] }),
  };
}

/** Returns the CA certificates that the facts revoke, and that a key of this mount has signed. */
async function listRevokedCas(state: ReadableState, facts: readonly PkiFact[]): Promise<readonly string[]> {
  const unstored = new Map(
    facts.flatMap((fact) =>
      fact.type === 'certificateIssued' || fact.type === 'certificateRevoked'
        ? [[fact.serial, fact.certificate] as const]
        : [],
    ),
  );
  const found = await mapYielding(facts, (fact) => {
    if (fact.type !== 'certificateRevoked' && fact.type !== 'revocationImported') return [];
    const der = Buffer.from(unstored.get(fact.serial) ?? findCertificate(state, fact.serial)?.certificate ?? []);
    // This avoids parsing a certificate that cannot be a CA's.
    if (!der.includes(oids.basicConstraints)) return [];
    const certificate = parseCertificate(der, 'certificate');
    const signer = certificate.isAuthority ? findIssuerById(state, fact.issuerId) : undefined;
    const isOwn = signer !== undefined && signer.record.keyId !== '' && isIssuedBy(certificate, signer.certificate);
    return isOwn ? [der.toString('base64')] : [];
  });
  return found.flat();
}
