// Finds the expired records that tidy may delete: those whose retention period (`safety_buffer`) has passed by the
// stable time.
import type { Call } from '@lockstep/contract/engine';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { readCounter } from '@lockstep/contract/counter';
import { decodeCrlConfig } from '../apply.ts';
import { buildIssuerDeletionFacts } from '../issuers/delete-issuers.ts';
import { loadIssuersAndKeys } from '../issuers/issuer-chains.ts';
import { findIssuer } from '../issuers/load-issuer.ts';
import { accountPrefix, accountLastUsedStorageKey, ordersByAccountPrefix } from '../acme/keys.ts';
import {
  certificateStorageKey,
  crlConfigKey,
  rolelessExpiryPrefix,
  certificateIndexPrefix,
  parseCertificateIndexKey,
} from '../keys.ts';
import { crlTimeGranularitySeconds } from '../limits.ts';
import { certificateCodec, type PkiFact, type TidyOptions, acmeAccountCodec } from '../facts.generated.ts';
import { getAcmeConfig, getAcmeMaxTtlSeconds } from '../acme/acme-config.ts';
import { acmeMaxTtlSecondsDefault } from '../acme/limits.ts';

/** Maximum range reads in one tidy step. Tidy needs one read (about 50 µs) for each combination of issuer and role. */
const tidyRangeReadsPerStepMax = 500;

export interface ExpiredRecordsPage {
  /** Serial numbers of expired certificates that were not revoked. */
  readonly expired: readonly string[];
  readonly revoked: readonly string[];
  /** IDs of unused ACME accounts. */
  readonly accounts: readonly string[];
  /** State key at which the next page starts; undefined after the last page. */
  readonly next: string | undefined;
}

/**
 * Returns one page of deletable records, starting at the storage key `from`. Certificates are scanned first, then ACME
 * accounts.
 */
export async function scanExpiredRecords(call: Call, from: string, work: TidyOptions): Promise<ExpiredRecordsPage> {
  if (from.startsWith(accountPrefix))
    return { expired: [], revoked: [], ...(await findUnusedAcmeAccounts(call, from, work)) };
  const expired: string[] = [];
  const revoked: string[] = [];
  const nextPhase = work.acme ? accountPrefix : undefined;
  if (!work.certificates && !work.revokedCertificates) return { expired, revoked, accounts: [], next: nextPhase };
  const cutoffs = computeCutoffs(call, work);
  const latest = Math.max(cutoffs.expired, cutoffs.revoked);
  let at: string | undefined = from === '' ? certificateIndexPrefix : from;
  let seen = 0;
  const certificates = ignoreConflicts(call.state, 'a page has thousands of certificates, and all have expired');
  for (let skips = 0; at !== undefined && skips < tidyRangeReadsPerStepMax && seen < work.pageSize; skips++) {
    const prefix: string = at.startsWith(rolelessExpiryPrefix) ? rolelessExpiryPrefix : certificateIndexPrefix;
    const limit = work.pageSize - seen;
    const keys = await call.state.keys({ prefix, from: at, limit });
    const group = getGroup(keys[0] ?? '');
    const due = keys.filter((key) => getGroup(key) === group && parseCertificateIndexKey(key).notAfterSeconds < latest);
    for (const key of due) {
      const { serial, notAfterSeconds } = parseCertificateIndexKey(key);
      const stored = certificates.get(certificateStorageKey(serial));
      const isRevoked = stored !== undefined && certificateCodec.decode(stored).revokedAtMs !== undefined;
      if (isRevoked && work.revokedCertificates && notAfterSeconds < cutoffs.revoked) revoked.push(serial);
      if (!isRevoked && work.certificates && notAfterSeconds < cutoffs.expired) expired.push(serial);
    }
    seen += due.length;
    const last = due.at(-1);
    if (last !== undefined && due.length === limit) at = `${last}0`;
    else if (keys.length > 0) at = keyAfterGroup(group);
    else at = prefix === certificateIndexPrefix ? rolelessExpiryPrefix : undefined;
  }
  return { expired, revoked, accounts: [], next: at ?? nextPhase };
}

/** Strips the trailing expiry time and serial number from a certificate index key. */
const getGroup = (key: string): string => key.split('/').slice(0, -2).join('/');

/** Returns the first storage key after all keys under `<group>/`. `0` follows `/` in ASCII. */
const keyAfterGroup = (group: string): string => `${group}0`;

/**
 * Computes the expiry cutoffs for deletion, in Unix seconds. A revoked certificate is retained for more than one CRL
 * lifetime, so that it appears in a CRL issued after its expiry (RFC 5280 §3.3).
 */
export function computeCutoffs(call: Call, work: TidyOptions): { readonly expired: number; readonly revoked: number } {
  const now = Math.floor(call.cluster.time().stableMs / 1000);
  const { expirySeconds } = decodeCrlConfig(call.state.get(crlConfigKey));
  const listed = expirySeconds + 2 * crlTimeGranularitySeconds;
  return { expired: now - work.safetySeconds, revoked: now - Math.max(work.revokedSafetySeconds, listed) };
}

/** Returns the changes that delete expired issuers. Keeps the default issuer, on which most endpoints depend. */
export async function deleteExpiredIssuers(
  call: Call,
  work: TidyOptions,
): Promise<{ readonly facts: readonly PkiFact[]; readonly count: number }> {
  const { issuers } = await loadIssuersAndKeys(call.state);
  const defaultId = findIssuer(call.state, 'default')?.id;
  const cutoffMs = call.cluster.time().stableMs - work.issuerSafetySeconds * 1000;
  const expired = issuers.filter(({ id, issuer }) => id !== defaultId && issuer.certificate.notAfterMs < cutoffMs);
  if (expired.length === 0) return { facts: [], count: 0 };
  return { facts: await buildIssuerDeletionFacts(issuers, expired), count: expired.length };
}

/**
 * Scans one page of ACME accounts and returns the unused ones. An account is unused if it has no orders and has had no
 * valid certificate in the last `acmeSafetySeconds`.
 */
async function findUnusedAcmeAccounts(
  { state, cluster }: Pick<Call, 'state' | 'cluster'>,
  from: string,
  { pageSize, acmeSafetySeconds }: Pick<TidyOptions, 'pageSize' | 'acmeSafetySeconds'>,
): Promise<{ readonly accounts: readonly string[]; readonly next: string | undefined }> {
  const keys = await state.keys({ prefix: accountPrefix, from, limit: pageSize });
  const { stableMs } = cluster.time();
  const accounts: string[] = [];
  const scanned = ignoreConflicts(state, 'accounts that are in use must not delay the scan');
  const lifetimeMs = Math.max(getAcmeMaxTtlSeconds(getAcmeConfig(state)), acmeMaxTtlSecondsDefault) * 1000;
  for (const key of keys) {
    const id = key.slice(accountPrefix.length);
    const stored = scanned.get(key);
    const used = scanned.get(accountLastUsedStorageKey(id));
    if (stored === undefined) continue;
    const unusedSinceMs =
      used === undefined ? acmeAccountCodec.decode(stored).createdMs : readCounter(used) + lifetimeMs;
    const isOld = unusedSinceMs + acmeSafetySeconds * 1000 < stableMs;
    if (!isOld) continue;
    // An account that gets a certificate before the commit is kept.
    state.version(accountLastUsedStorageKey(id));
    if ((await state.keys({ prefix: ordersByAccountPrefix(id), limit: 1 })).length === 0) accounts.push(id);
  }
  const last = keys.at(-1);
  return { accounts, next: last !== undefined && keys.length === pageSize ? `${last}0` : undefined };
}
