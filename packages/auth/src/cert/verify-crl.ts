import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { yieldToEventLoop } from '@lockstep/contract/work-budget';
import { readCrl } from '@lockstep/x509/crl';
import { isSignedBy } from '@lockstep/x509/parse-certificate';
import { canonicalizeDistinguishedName } from '@lockstep/x509/path/distinguished-name';
import type { PathValidationCertificate } from '@lockstep/x509/path/path-certificate';
import { rolePrefix } from '../roles/role-name.ts';
import { loadTrustAnchors } from './anchors.ts';
import { clockSkewMs } from './limits.ts';

/**
 * Verifies a downloaded CRL. CRLs usually travel over plain HTTP, and a forged or replayed one would undo revocations.
 *
 * @param previousDer - The currently stored CRL.
 * @returns A warning if the signature was not checked because no role has the issuer's certificate.
 * @throws {LockstepError} `invalid-input` if verification fails.
 */
export async function verifyCrl(call: Call, der: Uint8Array, previousDer?: Uint8Array): Promise<readonly string[]> {
  const crl = readCrl(der, 'crl');
  const previous = previousDer === undefined ? crl : readCrl(previousDer, 'crl');
  const issuerName = canonicalizeDistinguishedName(crl.issuer);
  if (issuerName !== canonicalizeDistinguishedName(previous.issuer))
    throw invalidCrlError('has another issuer than the stored one; write its url again to accept it');
  if (crl.thisUpdateMs < previous.thisUpdateMs) throw invalidCrlError('is older than the stored one');
  if (crl.thisUpdateMs > call.now + clockSkewMs) throw invalidCrlError('is dated in the future');
  let isIssuerKnown = false;
  for await (const anchor of iterateAnchors(call.state)) {
    if (anchor.subjectName !== issuerName) continue;
    if (anchor.signsCrls && isSignedBy(crl, anchor)) return [];
    isIssuerKnown = true;
    await yieldToEventLoop();
  }
  if (isIssuerKnown) throw invalidCrlError('is not signed by a trusted CA that may sign CRLs');
  return ["the CRL's signature is not verified until a role has its issuer's certificate"];
}

const invalidCrlError = (reason: string): LockstepError =>
  new LockstepError('invalid-input', `the downloaded CRL ${reason}`);

async function* iterateAnchors(tracked: ReadableState): AsyncGenerator<PathValidationCertificate> {
  const state = ignoreConflicts(tracked, 'a mount may have any number of roles, and a CRL outlives their changes');
  for await (const key of scanKeys(state, rolePrefix)) yield* await loadTrustAnchors(state, key);
}
