// Finds a certificate in the CRL that a verifier would download now.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import { encode, integerFromBytes } from '@lockstep/x509/der';
import { parseSerial } from '@lockstep/x509/serials';
import { findCertificate } from '../certificates/inventory.ts';
import type { Certificate } from '../facts.generated.ts';
import { loadIssuers } from '../issuers/issuer-chains.ts';
import { findIssuer, type ResolvedIssuer } from '../issuers/load-issuer.ts';
import { getShardUrls } from './crl-content.ts';
import { readCrl } from './read-crl.ts';
import { getCrlShard } from './revoked-shards.ts';

/** Returns false if the CRL is outdated, disabled or unreadable. It never calls an external key. */
export async function isOnServedCrl(call: Call, id: string): Promise<boolean> {
  const serial = parseSerial('serial', id);
  const record = findCertificate(call.state, serial);
  if (record?.revokedAtMs === undefined) return false;
  const found =
    findIssuer(call.state, record.issuerId) ??
    (await loadIssuers(call.state)).find(({ issuer }) => issuer.record.formerIssuerIds.includes(record.issuerId));
  if (found === undefined) return false;
  const entry = encode(integerFromBytes(Buffer.from(serial, 'hex')));
  const scope = findShard(call.state, found, serial, record) ?? 'complete';
  try {
    const { reply } = await readCrl(call, found, scope, ({ der }) => ({ data: { isListed: der.includes(entry) } }));
    return typeof reply !== 'function' && reply.data?.['isListed'] === true;
  } catch (error) {
    if (error instanceof LockstepError) return false;
    throw error;
  }
}

/** Returns the API path of a certificate's CRL, relative to the mount. */
export function getCrlPath(state: ReadableState, serial: string, record: Certificate): string {
  const found = findIssuer(state, record.issuerId);
  const shard = found && findShard(state, found, serial, record);
  return `issuer/${record.issuerId}/crl${shard === undefined ? '' : `/shard/${shard}/der`}`;
}

/** Returns the shard that the certificate names as a distribution point. */
function findShard(
  state: ReadableState,
  found: ResolvedIssuer,
  serial: string,
  record: Certificate,
): number | undefined {
  const shard = getCrlShard(serial);
  return getShardUrls(state, found, shard).some((url) => Buffer.from(record.certificate).includes(url))
    ? shard
    : undefined;
}
