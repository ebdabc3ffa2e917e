import { type Call, type Decision, unchanged } from '@lockstep/contract/engine';
import { isSelfIssued, type ParsedCertificate } from '@lockstep/x509/parse-certificate';
import type { IssuerInPath } from '../certificates/issue-fields.ts';
import { replyWith } from './authority-certificate.ts';
import { issuerKey } from '../keys.ts';
import type { Issuer, PkiFact } from '../facts.generated.ts';
import { allAuthorities, findParents } from './all-authorities.ts';
import { findIssuer, parseIssuerRecord } from './load-issuer.ts';
import { existingIssuer, issuerReply } from './read-issuers.ts';

/** Revokes an issuer permanently. It stops issuing, and appears in its parent's CRL if the parent is in this mount. */
export async function revokeIssuer(call: Call, { issuer_ref }: Required<IssuerInPath>): Promise<Decision<PkiFact>> {
  const { id, issuer } = existingIssuer(call, issuer_ref);
  const { record, certificate } = issuer;
  if (record.revokedAtMs !== undefined) return { reply: { data: issuerReply({ id, issuer }) } };
  const expect = unchanged(call.state, issuerKey(id));
  const { issuers, unchanged: expectAll } = await allAuthorities(call.state);
  const parent = isSelfIssued(certificate) ? undefined : (await findParents({ id, issuer }, issuers))[0];
  const revoked: Issuer = { ...record, mayIssue: false, revokedAtMs: call.now };
  const isDefault = findIssuer(call.state, 'default')?.id === id;
  return {
    facts: [
      { type: 'issuerUpdated', issuerId: id, issuer: revoked },
      ...(parent === undefined ? [] : [revocationBy(parent.id, issuer.certificate)]),
    ],
    expects: [expect, expectAll],
    reply: replyWith(issuerReply({ id, issuer: parseIssuerRecord(revoked) }), [
      ...(isSelfIssued(certificate) ? [selfSigned] : parent === undefined ? [noParent] : []),
      ...(isDefault ? [stillDefault] : []),
    ]),
  };
}

function revocationBy(issuerId: string, { serial, notAfterMs, der }: ParsedCertificate): PkiFact {
  return { type: 'certificateRevoked', serial, issuerId, notAfterSeconds: notAfterMs / 1000, certificate: der };
}

const selfSigned =
  "This issuer is a self-signed (potentially root) certificate. This means it may not be considered revoked if there is not an external, cross-signed variant of this certificate. This issuer's serial number will not appear on its own CRL.";
const noParent =
  "This issuer lacks another parent issuer within the mount. This means it will not appear on any other CRLs and may not be considered revoked by clients. Consider adding this issuer to its issuer's CRL as well if it is not self-signed.";
const stillDefault =
  'This issuer is currently configured as the default issuer for this mount; operations such as certificate issuance may not work until a new default issuer is selected.';
