import { computeBackoffMs } from '@lockstep/contract/backoff';
import type { Call, Decision } from '@lockstep/contract/engine';
import { formatGoDuration } from '@lockstep/contract/duration';
import { LockstepError } from '@lockstep/contract/errors';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import { lockoutMsMax } from '@lockstep/otp/limits';
import { computeTotpCode, findTimeStep, getValidFromMs } from '@lockstep/otp/totp';
import { requireSameAcrossStep } from '@lockstep/contract/clock-step';
import type { TotpFact, TotpKey } from './facts.generated.ts';
import { totpRecordStorageKey } from './keys.ts';
import { readFailedAttempts, readTotpKey, readUsedTimeSteps } from './records.ts';

/** Number of consecutive wrong codes that locks a key, as in Vault's login MFA. */
const failedAttemptsBeforeLockout = 5;
/** Duration of the first lockout after too many wrong codes. Each further wrong code doubles it. */
const initialLockoutMs = 30_000;

function requireKey(call: Call, name: string): TotpKey {
  const key = readTotpKey(call.state, name);
  if (key === undefined) throw new LockstepError('invalid-input', `unknown key: ${name}`);
  return key;
}

/** The refusal counts as no attempt, so it must not depend on the code. */
function requireSamePeriod(call: Call, periodSeconds: number): void {
  requireSameAcrossStep(call, (nowMs) => Math.floor(nowMs / 1_000 / periodSeconds));
}

export function generateCurrentCode(call: Call, { name }: { readonly name: string }): Decision<TotpFact> {
  const key = requireKey(call, name);
  requireSamePeriod(call, key.periodSeconds);
  const seconds = Math.floor(call.now / 1_000);
  const counter = Math.floor(seconds / key.periodSeconds);
  const data = {
    code: computeTotpCode(key, counter),
    expire_time: (counter + 1) * key.periodSeconds,
    generated: seconds,
    period: formatGoDuration(key.periodSeconds),
  };
  return { reply: { data } };
}

/**
 * Validates a TOTP code. Each code is accepted only once across the cluster, and repeated wrong codes lock the key (RFC
 * 4226, section 7.3).
 */
export function checkCode(call: Call, request: { readonly name: string; readonly code: string }): Decision<TotpFact> {
  const { name, code } = request;
  const key = requireKey(call, name);
  if (code === '') throw new LockstepError('invalid-input', 'the code value is required');
  if (Buffer.byteLength(code) !== key.digits)
    throw new LockstepError('invalid-input', 'invalid number of digits for the code');
  const { count, lockedUntilMs } = readFailedAttempts(call.state, name);
  if (call.now < lockedUntilMs)
    throw new LockstepError(
      'rate-limited',
      `too many wrong codes for key "${name}"; try again in ${Math.ceil((lockedUntilMs - call.now) / 1_000)}s`,
    );
  requireSamePeriod(call, key.periodSeconds);
  // Commit this attempt, even with a correct code, only if no other attempt has changed the failure count. Otherwise
  // concurrent guesses could bypass the lockout.
  const counter = findTimeStep(key, code, call.now);
  if (counter === undefined)
    return { facts: buildFailureFacts(call, name, count + 1), isGuess: true, reply: { data: { valid: false } } };
  if (readUsedTimeSteps(call.state, name).includes(counter) || wasValidBeforeRollback(call, name, key, counter))
    throw new LockstepError('invalid-input', 'code already used; wait until the next time period');
  return { facts: [{ type: 'codeUsed', name, counter }], isGuess: true, reply: { data: { valid: true } } };
}

function buildFailureFacts(call: Call, name: string, count: number): readonly TotpFact[] {
  const lockoutMs = computeBackoffMs(count - failedAttemptsBeforeLockout, initialLockoutMs, lockoutMsMax);
  return [
    {
      type: 'codeRejected',
      name,
      count,
      lockedUntilMs: count < failedAttemptsBeforeLockout ? 0 : call.now + lockoutMs,
    },
  ];
}

/**
 * Reports whether a code became valid before the last snapshot restore, forced recovery or rewind. Such a code may have
 * been used already, and the state would not show it.
 */
function wasValidBeforeRollback(call: Call, name: string, key: TotpKey, counter: number): boolean {
  const validFromMs = getValidFromMs(key, counter);
  const rewoundToMs = call.cluster.time().rewinds.at(-1)?.toMs ?? 0;
  if (validFromMs < rewoundToMs && call.state.rewoundMs(totpRecordStorageKey(name)) > 0) return true;
  return validFromMs < call.cluster.rollback().timeMs && wasWrittenBeforeRollback(call, totpRecordStorageKey(name));
}
