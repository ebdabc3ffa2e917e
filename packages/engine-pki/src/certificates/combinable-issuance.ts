import type { Call } from '@lockstep/contract/engine';
import { hasExternalKey, requireSigningIssuer } from '../issuers/load-issuer.ts';
import { requireRole } from '../roles/role-profile.ts';
import type { RolePathParams } from './issue-fields.ts';

/**
 * Longest CA chain in a combined request. The audit line repeats its HMACs for each item, and must fit in a datagram.
 */
const combinedChainLengthMax = 4;

/** Implements `Route.isCombinable` for `issue/:role`. Throws if the role or its issuer is missing. */
export function isIssuanceCombinable({ state, mount }: Call, { role: name = '' }: Partial<RolePathParams>): boolean {
  const { role } = requireRole(state, name).profile;
  const { issuer } = requireSigningIssuer(state, role.issuer_ref);
  // Each caller would wait for all RSA or ML-DSA keys, or for all signatures of an HSM.
  const isFast = ['ec', 'ed25519'].includes(role.key_type) && !hasExternalKey(state, issuer);
  const logsCertificates = mount.auditNonHmacKeys?.response.some((key) => certificateFields.includes(key)) === true;
  const fitsInAuditLine = issuer.chain.length <= combinedChainLengthMax && !logsCertificates;
  return isFast && fitsInAuditLine && !role.generate_lease;
}

const certificateFields: readonly string[] = ['certificate', 'issuing_ca', 'ca_chain'];
