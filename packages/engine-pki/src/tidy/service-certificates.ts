// Agents renew the certificates of services for ever, so each has a timer that deletes it even without auto-tidy.
import type { Call, Decision } from '@lockstep/contract/engine';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { certificatePrefix } from '../keys.ts';
import { tidyIntervalSecondsDefault } from '../limits.ts';
import { computeCutoffs } from './expired.ts';
import { defaultTidyOptions } from './tidy-fields.ts';
import { getAutoTidySettings } from './tidy.ts';

/**
 * Deletes the certificate with the storage key `key` if auto-tidy's safety buffers allow it, or sets its timer again.
 */
export function expireServiceCertificate(call: Call, key: string): Decision<PkiFact> {
  const stored = call.state.get(key);
  if (stored === undefined) return { reply: {} };
  const { notAfterSeconds, revokedAtMs } = certificateCodec.decode(stored);
  const cutoffs = computeCutoffs(call, getAutoTidySettings(call.state).options ?? defaultTidyOptions);
  const leftSeconds = notAfterSeconds - (revokedAtMs === undefined ? cutoffs.expired : cutoffs.revoked);
  const serial = key.slice(certificatePrefix.length);
  if (leftSeconds < 0) return { facts: [{ type: 'certificateDeleted', serial }], reply: {} };
  const untilMs = call.now + 1_000 * (leftSeconds + tidyIntervalSecondsDefault);
  return { facts: [{ type: 'certificateRetained', serial, untilMs }], reply: {} };
}
