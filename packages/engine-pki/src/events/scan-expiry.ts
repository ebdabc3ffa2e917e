// Background scan that emits events for certificates that are about to expire. Each pass reads only the certificates
// that entered the warning period since the previous pass.
import type { Call, Decision } from '@lockstep/contract/engine';
import type { EngineEvent } from '@lockstep/contract/engine-event';
import type { ReadableState } from '@lockstep/contract/state';
import { findIssuerById } from '../issuers/load-issuer.ts';
import { formatIsoTime } from '../iso-time.ts';
import {
  encodeSortableExpiry,
  certificatesByIssuerAndRolePrefix,
  certificateIndexPrefix,
  issuerPrefix,
  parseCertificateIndexKey,
  expiryScanStorageKey,
} from '../keys.ts';
import { pauseBetweenExpiryScanBatchesMs, issuersPerMountMax } from '../limits.ts';
import { buildExpiryEvents } from './certificate-events.ts';
import { readExpiryScanState } from './expiry-record.ts';
import type { ExpiryScan, PkiFact } from '../facts.generated.ts';

/** Interval between scans for certificates that are about to expire. Each scan writes at least one Raft log entry. */
const expiryScanIntervalMs = 60_000;
/** Maximum certificate index entries that the expiry scan reads per batch. This bounds the rate of expiry events. */
export const expiryScanBatchSizeMax = 256;
/** Interval between repeated warning events for an issuer that is about to expire. */
const issuerExpiryReminderIntervalMs = 24 * 3600_000;

/**
 * Runs one bounded step of the expiry scan. The events and the new cursor commit together, so a failover neither
 * repeats nor loses events.
 */
export async function scanExpiringCertificates(call: Call): Promise<Decision<PkiFact>> {
  const { state, now } = call;
  // After a rewind, the scan starts again, because the wrong time made it skip certificates.
  const restart =
    call.state.rewoundMs(expiryScanStorageKey) > 0 ? { untilSeconds: 0, cursor: '', issuersDueMs: 0 } : {};
  const before = { ...readExpiryScanState(state), ...restart };
  if (before.dueMs === 0) return { reply: {} };
  const scan = getCurrentPass(before, Math.floor(now / 1000));
  const { serials, cursor } = await readNextSerials(state, scan);
  const areIssuersDue = scan.issuerNoticeSeconds > 0 && scan.issuersDueMs <= now;
  const issuers = areIssuersDue ? await buildIssuerExpiryEvents(state, now, scan.issuerNoticeSeconds) : [];
  const issuersDueMs = areIssuersDue ? now + issuerExpiryReminderIntervalMs : scan.issuersDueMs;
  const dueMs = now + (cursor === '' ? expiryScanIntervalMs : pauseBetweenExpiryScanBatchesMs);
  return {
    facts: [{ type: 'expiryScanChanged', ...scan, cursor, issuersDueMs, dueMs }],
    events: [...issuers, ...serials.flatMap((serial) => buildExpiryEvents(state, serial))],
    reply: {},
  };
}

/**
 * Returns the scan pass in progress, or starts a new one. A new pass skips certificates that have already expired or
 * that the previous pass covered.
 */
function getCurrentPass(scan: ExpiryScan, nowSeconds: number): ExpiryScan {
  if (scan.cursor !== '') return scan;
  const fromSeconds = Math.max(scan.untilSeconds, nowSeconds);
  return {
    ...scan,
    fromSeconds,
    untilSeconds: nowSeconds + scan.certificateNoticeSeconds,
    cursor: certificateIndexPrefix,
  };
}

async function readNextSerials(
  state: ReadableState,
  scan: ExpiryScan,
): Promise<{ readonly serials: readonly string[]; readonly cursor: string }> {
  const serials: string[] = [];
  if (scan.fromSeconds >= scan.untilSeconds) return { serials, cursor: '' };
  let { cursor } = scan;
  for (let read = 0; read < expiryScanBatchSizeMax; read++) {
    const [key] = await state.keys({ prefix: certificateIndexPrefix, from: cursor, limit: 1 });
    if (key === undefined) return { serials, cursor: '' };
    const [, issuerId = '', role = ''] = key.split('/');
    const group = certificatesByIssuerAndRolePrefix(issuerId, role);
    const { serial, notAfterSeconds } = parseCertificateIndexKey(key);
    const isWanted = scan.roles.length === 0 || scan.roles.includes(role);
    // "0" follows "/" in ASCII, so this cursor skips the remaining certificates of this issuer and role.
    if (!isWanted || notAfterSeconds >= scan.untilSeconds) cursor = `${group.slice(0, -1)}0`;
    else if (notAfterSeconds < scan.fromSeconds) cursor = `${group}${encodeSortableExpiry(scan.fromSeconds)}`;
    else {
      serials.push(serial);
      cursor = `${key}\0`;
    }
  }
  return { serials, cursor };
}

async function buildIssuerExpiryEvents(
  state: ReadableState,
  nowMs: number,
  seconds: number,
): Promise<readonly EngineEvent[]> {
  const keys = await state.keys({ prefix: issuerPrefix, limit: issuersPerMountMax });
  return keys.flatMap((key) => {
    const id = key.slice(issuerPrefix.length);
    const endMs = findIssuerById(state, id)?.certificate.notAfterMs;
    if (endMs === undefined || endMs < nowMs || endMs > nowMs + seconds * 1000) return [];
    const metadata = { issuer_id: id, not_after: formatIsoTime(endMs), modified: 'false' };
    return [{ type: 'pki/issuer-expiring', path: `issuer/${id}`, metadata }];
  });
}
