import type { EngineGauge } from '@lockstep/contract/engine-gauge';
import { readCounter } from '@lockstep/contract/counter';
import type { ReadableState } from '@lockstep/contract/state';
import { expiringCountStorageKey, expiringCertificateCountPrefix } from '../keys.ts';

/** Longest window of the certificate expiry metric: 30 days. */
const expiryMetricWindowHoursMax = 720;

const windows: readonly (readonly [name: string, hours: number])[] = [
  ['1h', 1],
  ['24h', 24],
  ['168h', 168],
  ['720h', 720],
];

/**
 * Counts the stored certificates that expire within each window. Uses hourly counters, so the result is accurate to the
 * hour and needs no certificate scan.
 */
export async function countExpiringCertificates(
  state: ReadableState,
  nowMs: number,
): Promise<{ readonly [within: string]: number }> {
  const now = Math.floor(nowMs / 3600_000);
  const keys = await state.keys({
    prefix: expiringCertificateCountPrefix,
    from: expiringCountStorageKey(nowMs / 1000),
    limit: expiryMetricWindowHoursMax,
  });
  const counts = Object.fromEntries(windows.map(([name]) => [name, 0]));
  for (const key of keys) {
    const ahead = Number(key.slice(expiringCertificateCountPrefix.length)) - now;
    const count = readCounter(state.get(key));
    for (const [name, hours] of windows) if (ahead < hours) counts[name] = (counts[name] ?? 0) + count;
  }
  return counts;
}

export const certificateGauges: readonly EngineGauge[] = [
  {
    name: 'lockstep_pki_certificates_expiring',
    help: 'Stored certificates, including revoked ones, that expire within the given window',
    label: 'within',
    read: countExpiringCertificates,
  },
];
