import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import { isBatchToken, openBatchToken } from './batch-token.ts';
import {
  lookupToken,
  keepIfAlive,
  type Token,
  getTokenNamespace,
  readTokenRecordByAccessor,
  readTokenRecordByValue,
  getTokenLineage,
} from './lookup.ts';
import { isSessionCredential } from './session-credential.ts';
import type { TokenEngineRuntime } from './token-runtime.ts';

/** Returns the caller's token. Throws `denied` if it is invalid. */
export function requireCallerToken(call: Call, runtime: Pick<TokenEngineRuntime, 'openToken' | 'timeOffsetMs'>): Token {
  const state = ignoreConflicts(call.state, '`token-alive` checks the token and its ancestors');
  const batch =
    call.presentedToken && openBatchToken(runtime, state, { presented: call.presentedToken, nowMs: call.now });
  if (batch !== undefined) return batch;
  const found = call.caller === undefined ? undefined : lookupToken(state, call.caller.tokenId, call.now);
  if (found?.kind !== 'alive') throw new LockstepError('denied', 'permission denied');
  return found.token;
}

/** Looks up a token by its secret value. Returns undefined if the token is invalid or of another namespace. */
export function findTokenByValue(
  call: Call,
  value: string,
  runtime: Pick<TokenEngineRuntime, 'openToken' | 'timeOffsetMs'>,
): Token | undefined {
  const token = findAnyTokenByValue(call, value, runtime);
  return requireLineageOutsideStep(
    call,
    token !== undefined && isBatchToken(token) ? token : keepIfAlive(call.state, token, call.now),
  );
}

function requireLineageOutsideStep(call: Call, token: Token | undefined): Token | undefined {
  if (token !== undefined && call.clockStepMs > 0)
    for (const { expiresMs } of getTokenLineage(call.state, token)) requireExpiryOutsideStep(call, expiresMs);
  return token;
}

/** Like {@link findTokenByValue}, but also returns a service token that is invalid and not yet deleted. */
export function findAnyTokenByValue(
  call: Call,
  value: string,
  runtime: Pick<TokenEngineRuntime, 'openToken' | 'timeOffsetMs'>,
): Token | undefined {
  if (value === '') throw new LockstepError('invalid-input', 'missing token ID');
  const presented = Secret.fromText(value);
  const token =
    openBatchToken(runtime, call.state, { presented, nowMs: call.now }) ??
    readTokenRecordByValue(call.state, presented);
  return token !== undefined && getTokenNamespace(token) === call.namespace.id ? token : undefined;
}

/** Looks up a valid token by accessor. Throws Vault's `invalid accessor` error if there is none. */
export function requireTokenByAccessor(call: Call, accessor: string): Token {
  const found = requireLineageOutsideStep(
    call,
    keepIfAlive(call.state, findAnyTokenByAccessor(call, accessor), call.now),
  );
  if (found === undefined) throw new LockstepError('invalid-input', 'invalid accessor');
  return found;
}

/** Looks up a token by accessor, even if it is invalid and not yet deleted. */
export function findAnyTokenByAccessor(call: Call, accessor: string): Token | undefined {
  if (accessor === '') throw new LockstepError('invalid-input', 'missing accessor');
  return readTokenRecordByAccessor(call.state, call.namespace.id, accessor);
}

/** Returns the caller's token as text, for responses that echo it. Empty if the caller presented a session cookie. */
export function revealCallerToken(call: Call): string {
  return isSessionCredential(call.presentedToken) ? '' : (call.presentedToken?.revealText() ?? '');
}
