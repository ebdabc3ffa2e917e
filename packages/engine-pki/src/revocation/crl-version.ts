// Computes the current CRL version from the replicated state and the cluster time, so that every node builds the same
// CRL.
import { integerFromBytes, type Der } from '@lockstep/x509/der';
import { crlTimeGranularitySeconds } from '../limits.ts';
import type { CrlConfig } from '../facts.generated.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import type { CrlEntryCache } from './revoked-entries.ts';

export interface CrlVersion {
  /** For each source of entries, the sequence number of its last revocation that the CRL includes. */
  readonly lastOrdinals: readonly number[];
  /** The CRL's issue time (`thisUpdate`), in Unix seconds. It is the same on every node. */
  readonly atSeconds: number;
  /** Number of CRL configuration changes and `crl/rotate` calls so far. Each one increases the CRL number. */
  readonly generation: number;
}

/**
 * Returns the current version of the complete (non-delta) CRL.
 *
 * By default, the version changes with each revocation and once a minute. With `auto_rebuild`, it stays the same until
 * the grace period begins or a rebuild is forced.
 */
export function getCompleteCrlVersion(config: CrlConfig, sources: readonly CrlEntryCache[], nowMs: number): CrlVersion {
  const settings = getCrlSettings(config);
  if (!settings.autoRebuild) return getLatestVersion(config, sources, nowMs);
  const intervalSeconds = Math.max(config.expirySeconds - settings.graceSeconds, crlTimeGranularitySeconds);
  return getVersionAt(config, sources, getLastRebuildSeconds(config, nowMs, intervalSeconds));
}

/** Returns the version of the delta CRL. */
export function getDeltaCrlVersion(config: CrlConfig, sources: readonly CrlEntryCache[], nowMs: number): CrlVersion {
  const settings = getCrlSettings(config);
  if (!settings.hasDeltas) return getLatestVersion(config, sources, nowMs);
  return getVersionAt(config, sources, getLastRebuildSeconds(config, nowMs, settings.deltaSeconds));
}

/** Returns the version that has every revocation. */
export function getLatestVersion(config: CrlConfig, sources: readonly CrlEntryCache[], nowMs: number): CrlVersion {
  return {
    lastOrdinals: sources.map(({ lastOrdinal }) => lastOrdinal),
    atSeconds: Math.floor(nowMs / 1000 / crlTimeGranularitySeconds) * crlTimeGranularitySeconds,
    generation: config.generation,
  };
}

function getVersionAt(config: CrlConfig, sources: readonly CrlEntryCache[], atSeconds: number): CrlVersion {
  return {
    lastOrdinals: sources.map((entries) => entries.getLastOrdinalAt(atSeconds)),
    atSeconds,
    generation: config.generation,
  };
}

/** Returns the time of the latest CRL rebuild, whether periodic or forced, in Unix seconds. */
function getLastRebuildSeconds({ changedAtMs }: CrlConfig, nowMs: number, intervalSeconds: number): number {
  const intervalStart = Math.floor(nowMs / 1000 / intervalSeconds) * intervalSeconds;
  return Math.max(intervalStart, Math.floor(changedAtMs / 1000));
}

/**
 * Encodes the CRL number (RFC 5280 §5.2.3), which increases with each revocation and with time.
 *
 * The most significant bytes hold `resetMs`, the log time of the last snapshot restore, recovery or rewind.
 * This keeps the number increasing even if a restore lowers the revocation count, or a rewind the time.
 */
export function encodeCrlNumber({ lastOrdinals, generation, atSeconds }: CrlVersion, resetMs: number): Der {
  const bytes = Buffer.alloc(18);
  bytes.writeUIntBE(resetMs, 0, 6);
  bytes.writeBigUInt64BE(BigInt(lastOrdinals.reduce((sum, ordinal) => sum + ordinal, generation)), 6);
  bytes.writeUInt32BE(Math.floor(atSeconds / crlTimeGranularitySeconds), 14);
  return integerFromBytes(bytes);
}
