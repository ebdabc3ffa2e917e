// The timers that undo changes at the CA and in DNS. They outlive their certificate, and the server retries them.
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { AcmeClient } from './acme/client.ts';
import { AcmeError } from './acme/responses.ts';
import { removeTxtValue } from './dns/provider.ts';
import type { IssuedCertificate, PubliccaFact } from './facts.generated.ts';
import { findAccount, findTxtRecord, findZone, readRevocationList } from './records.ts';
import { toDnsProvider } from './zones.ts';

/** Time after which a failing removal of a TXT value is given up. The records would otherwise accumulate for ever. */
const txtRemovalMsMax = 7 * 24 * 60 * 60_000;

/** The CRL reason code (RFC 5280, section 5.3.1). */
const keyCompromise = 1;

/**
 * Removes a value that no order needs. It stays in DNS if its zone was deleted, and so has no credentials, or if the
 * removal has failed for `txtRemovalMsMax`.
 */
export async function removeUnusedTxtValue(call: Call, id: string): Promise<Decision<PubliccaFact>> {
  const { txt, holders = [], changedMs = 0 } = findTxtRecord(call.state, id) ?? {};
  if (txt === undefined || holders.length > 0) return { reply: {} };
  const zone = findZone(call.state, txt.zone);
  try {
    if (zone !== undefined) await removeTxtValue(call, toDnsProvider(zone), txt.name, txt.value);
  } catch (error) {
    if (!(error instanceof LockstepError) || call.cluster.time().stableMs < changedMs + txtRemovalMsMax) throw error;
  }
  return { facts: [{ type: 'txtValueRemoved', id }], reply: {} };
}

/**
 * Revokes the compromised versions of a certificate that have not expired. They can be from different CAs, so none
 * waits for another. Throws only if all of them fail.
 */
export async function revokeVersions(call: Call, name: string): Promise<Decision<PubliccaFact>> {
  const outcomes = await Promise.allSettled(
    readRevocationList(call.state, name).revocations.map(async ({ version, issued }) => {
      assert(version !== undefined && issued !== undefined, 'a revocation has its version');
      if (version.notAfterMs > call.cluster.time().stableMs) await revoke(call, issued);
    }),
  );
  const ended = outcomes.flatMap(({ status }, index) => (status === 'fulfilled' ? index : []));
  const [first] = outcomes;
  if (ended.length === 0 && first?.status === 'rejected') throw first.reason;
  // Removing an entry moves the later ones, so those go first.
  return { facts: ended.toReversed().map((index) => ({ type: 'revocationEnded', name, index })), reply: {} };
}

/**
 * Signs the request with the certificate's own key (RFC 8555, section 7.6). That proves the compromise, which makes CAs
 * block the key, and needs no account.
 */
async function revoke(call: Call, { chain, key, account, directoryUrl }: IssuedCertificate): Promise<void> {
  const [leaf] = chain;
  assert(leaf !== undefined && key !== undefined, 'a version has a certificate and a key');
  const caCertificate = findAccount(call.state, account)?.caCertificate ?? '';
  const client = new AcmeClient(call, { directoryUrl, caCertificate, key, accountUrl: '' });
  const payload = { certificate: Buffer.from(leaf).toString('base64url'), reason: keyCompromise };
  try {
    await client.post('revoke the certificate', (await client.getDirectory()).revokeCert, payload);
  } catch (error) {
    if (!(error instanceof AcmeError) || error.problemType !== 'alreadyRevoked') throw error;
  }
}
