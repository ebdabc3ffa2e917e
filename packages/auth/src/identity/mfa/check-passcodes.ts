import { computeBackoffMs } from '@lockstep/contract/backoff';
import type { MfaPasscodes } from '@lockstep/contract/login-mfa';
import { lockoutMsMax } from '@lockstep/otp/limits';
import { findTimeStep, getValidFromMs } from '@lockstep/otp/totp';
import type { IdentityFact, MfaSecret } from '../facts.generated.ts';
import type { MfaConstraint } from './constraints.ts';
import type { NamespacedMfaMethod } from './namespaces.ts';

/** One attempt to satisfy the MFA constraints of a login. */
export interface MfaAttempt {
  readonly passcodes: MfaPasscodes;
  /** The secrets of the login's entity. */
  readonly secrets: readonly MfaSecret[];
  readonly nowMs: number;
  /** Time of the last restore, forced recovery or rewind of the cluster time, or 0. */
  readonly rollbackMs: number;
  /** True if the request repeats a successful one, with the same idempotency key and passcodes. */
  readonly isRetry: boolean;
}

/** The result of checking passcodes. */
export interface MfaVerdict {
  /** Records each used and each wrong code. */
  readonly facts: readonly IdentityFact[];
  /** The reason for denying the login, without any passcode. Undefined if the login is allowed. */
  readonly failure: string | undefined;
}

/**
 * Checks passcodes against every constraint. A method's passcode is checked once, even if several constraints list the
 * method.
 *
 * The caller must commit the facts before it reveals the verdict, on the condition that the secrets are unchanged.
 * Otherwise concurrent guesses would bypass the lockout (RFC 4226, section 7.3).
 */
export function checkMfaPasscodes(constraints: readonly MfaConstraint[], attempt: MfaAttempt): MfaVerdict {
  const verdicts = new Map<string, MfaVerdict>();
  const check = (method: NamespacedMfaMethod): MfaVerdict | undefined => {
    const verdict = verdicts.get(method.id) ?? checkMethod(method, attempt);
    if (verdict !== undefined) verdicts.set(method.id, verdict);
    return verdict;
  };
  const unsatisfied = constraints.find(({ methods }) => !methods.some((method) => isAccepted(check(method))));
  const facts = [...verdicts.values()].flatMap((verdict) => verdict.facts);
  if (unsatisfied === undefined) return { facts, failure: undefined };
  const ids = unsatisfied.methods.map(({ id }) => id);
  const reasons = ids.flatMap((id) => verdicts.get(id)?.failure ?? []);
  const reason = reasons.join('; ') || `no passcode was supplied for any of the methods [${ids.join(' ')}]`;
  return { facts, failure: `failed to satisfy enforcement ${unsatisfied.name}: ${reason}` };
}

function isAccepted(verdict: MfaVerdict | undefined): boolean {
  return verdict !== undefined && verdict.failure === undefined;
}

/** Returns undefined if the request has no passcode for the method. */
function checkMethod(method: NamespacedMfaMethod, attempt: MfaAttempt): MfaVerdict | undefined {
  const { passcodes, nowMs } = attempt;
  const passcode =
    passcodes.get(method.id) ?? (method.name === '' ? undefined : passcodes.get(method.namespacePath + method.name));
  if (passcode === undefined) return undefined;
  const secret = attempt.secrets.find(({ methodId }) => methodId === method.id);
  if (secret === undefined)
    return deny(`the entity has no secret for MFA method ${method.id}; ask an administrator to generate one`);
  if (nowMs < secret.lockedUntilMs)
    return deny(
      `maximum TOTP validation attempts exceeded; try again in ${Math.ceil((secret.lockedUntilMs - nowMs) / 1_000)}s`,
    );
  const counter = findTimeStep({ ...secret, secret: secret.key.reveal() }, passcode.revealText(), nowMs);
  if (counter === undefined)
    return { facts: [buildRejection(secret, method.attemptsMax, nowMs)], failure: 'failed to validate TOTP passcode' };
  // The state does not show whether a code that was valid before the rollback has been used.
  const predatesRollback = Math.max(getValidFromMs(secret, counter), secret.createdMs) < attempt.rollbackMs;
  const isUsed = secret.usedCounters.includes(counter);
  if (predatesRollback || (isUsed && !attempt.isRetry)) return deny('code already used; wait for the next one');
  const use = { type: 'mfaCodeUsed', entityId: secret.entityId, methodId: method.id, counter } as const;
  return { facts: isUsed ? [] : [use], failure: undefined };
}

function deny(failure: string): MfaVerdict {
  return { facts: [], failure };
}

/** Counts a wrong code. The first lockout lasts one period, as in Vault, and each further wrong code doubles it. */
function buildRejection(secret: MfaSecret, attemptsMax: number, nowMs: number): IdentityFact {
  const { entityId, methodId, periodSeconds } = secret;
  const failureCount = secret.failureCount + 1;
  const lockoutMs = computeBackoffMs(failureCount - attemptsMax, periodSeconds * 1_000, lockoutMsMax);
  const lockedUntilMs = failureCount < attemptsMax ? 0 : nowMs + lockoutMs;
  return { type: 'mfaCodeRejected', entityId, methodId, failureCount, lockedUntilMs };
}
