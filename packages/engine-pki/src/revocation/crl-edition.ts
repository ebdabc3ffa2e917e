// Which list is current: a function of the state and the log's time, so that every node makes the same one.
import { integerOfBytes, type Der } from '@lockstep/x509/der';
import { crlEpochSeconds } from '../limits.ts';
import type { CrlConfig } from '../facts.generated.ts';
import { settingsOf } from '../settings/crl-config.ts';
import type { RevokedEntries } from './revoked-entries.ts';

export interface Edition {
  /** The last revocation that is in it. */
  readonly through: number;
  /** When it was made, as it says itself. */
  readonly atSeconds: number;
  /** What else changed lists, so that numbers grow by it too. */
  readonly generation: number;
}

/**
 * The complete list. Usually it has everything and is dated to whole epochs, so that a busy reader costs one signature a minute. With
 * `auto_rebuild` it stays as it is for its life less the grace period, or until `crl/rotate`.
 */
export function completeEdition(config: CrlConfig, entries: RevokedEntries, nowMs: number): Edition {
  const settings = settingsOf(config);
  if (!settings.autoRebuild) return everything(config, entries, nowMs);
  const lifeSeconds = Math.max(config.expirySeconds - settings.graceSeconds, crlEpochSeconds);
  return upTo(config, entries, since(config, nowMs, lifeSeconds));
}

/** What a delta CRL has beyond the complete one. */
export function deltaEdition(config: CrlConfig, entries: RevokedEntries, nowMs: number): Edition {
  const settings = settingsOf(config);
  if (!settings.hasDeltas) return everything(config, entries, nowMs);
  return upTo(config, entries, since(config, nowMs, settings.deltaSeconds));
}

function everything(config: CrlConfig, entries: RevokedEntries, nowMs: number): Edition {
  return {
    through: entries.through,
    atSeconds: Math.floor(nowMs / 1000 / crlEpochSeconds) * crlEpochSeconds,
    generation: config.generation,
  };
}

function upTo(config: CrlConfig, entries: RevokedEntries, atSeconds: number): Edition {
  return { through: entries.throughTime(atSeconds), atSeconds, generation: config.generation };
}

/** The last multiple of the interval, or the last time that lists were asked for anew. */
function since({ changedAtMs }: CrlConfig, nowMs: number, intervalSeconds: number): number {
  const begun = Math.floor(nowMs / 1000 / intervalSeconds) * intervalSeconds;
  return Math.max(begun, Math.floor(changedAtMs / 1000));
}

/**
 * The number grows with every revocation that is in a list and with its date, and lists of one number are the same but for the
 * randomness in their signature (RFC 5280 §5.2.3). A restore or recovery can decrease the counters, so the time of the last one,
 * `rollbackMs`, forms the most significant bytes. The RFC allows 20 bytes.
 */
export function editionNumber({ through, generation, atSeconds }: Edition, rollbackMs: number): Der {
  const bytes = Buffer.alloc(18);
  bytes.writeUIntBE(rollbackMs, 0, 6);
  bytes.writeBigUInt64BE(BigInt(through + generation), 6);
  bytes.writeUInt32BE(Math.floor(atSeconds / crlEpochSeconds), 14);
  return integerOfBytes(bytes);
}
