import { createHmac, timingSafeEqual } from 'node:crypto';
import { type Call, type Decision, expectUnchanged } from '@lockstep/contract/engine';
import { formatGoDuration } from '@lockstep/contract/duration';
import { LockstepError } from '@lockstep/contract/errors';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import type { TotpFact, TotpKey } from './facts.generated.ts';
import { failedAttemptsStorageKey, totpRecordStorageKey, usedCodesStorageKey } from './keys.ts';
import { failedAttemptsBeforeLockout, initialLockoutMs, lockoutMsMax } from './limits.ts';
import { readFailedAttempts, readTotpKey, readUsedTimeSteps } from './records.ts';

/** Computes the code for time step `counter` (RFC 6238, RFC 4226 §5.3). */
export function computeTotpCode({ secret, algorithm, digits }: TotpKey, counter: number): string {
  const movingFactor = Buffer.alloc(8);
  movingFactor.writeBigUInt64BE(BigInt(counter));
  const mac = createHmac(algorithm.toLowerCase(), secret).update(movingFactor).digest();
  const at = (mac.at(-1) ?? 0) & 15;
  return String((mac.readUInt32BE(at) & 0x7fff_ffff) % 10 ** digits).padStart(digits, '0');
}

function requireKey(call: Call, name: string): TotpKey {
  const key = readTotpKey(call.state, name);
  if (key === undefined) throw new LockstepError('invalid-input', `unknown key: ${name}`);
  return key;
}

export function generateCurrentCode(call: Call, { name }: { readonly name: string }): Decision<TotpFact> {
  const key = requireKey(call, name);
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
  // Commit this attempt, even with a correct code, only if no other attempt has changed the failure count. Otherwise
  // concurrent guesses could bypass the lockout.
  const expects = [failedAttemptsStorageKey, usedCodesStorageKey, totpRecordStorageKey].map((buildKey) =>
    expectUnchanged(call.state, buildKey(name)),
  );
  const now = Math.floor(call.now / 1_000 / key.periodSeconds);
  const periods = Array.from({ length: 2 * key.skew + 1 }, (_, at) => now - key.skew + at);
  const counter = periods.find((period) =>
    timingSafeEqual(Buffer.from(computeTotpCode(key, period)), Buffer.from(code)),
  );
  if (counter === undefined)
    return { facts: buildFailureFacts(call, name, count + 1), expects, reply: { data: { valid: false } } };
  if (readUsedTimeSteps(call.state, name).includes(counter) || wasValidBeforeRollback(call, name, key, counter))
    throw new LockstepError('invalid-input', 'code already used; wait until the next time period');
  return {
    facts: [{ type: 'codeUsed', name, counter }],
    expects,
    reply: { data: { valid: true } },
  };
}

function buildFailureFacts(call: Call, name: string, count: number): readonly TotpFact[] {
  if (call.factVersion < 4) return [];
  const lockoutMs = Math.min(initialLockoutMs * 2 ** (count - failedAttemptsBeforeLockout), lockoutMsMax);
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
 * Reports whether a code became valid before the last snapshot restore or forced recovery. Such a code may have been
 * used already, and the restored state would not show it.
 */
function wasValidBeforeRollback(call: Call, name: string, key: TotpKey, counter: number): boolean {
  const validFromMs = (counter - key.skew) * key.periodSeconds * 1_000;
  return validFromMs < call.cluster.rollback().timeMs && wasWrittenBeforeRollback(call, totpRecordStorageKey(name));
}
