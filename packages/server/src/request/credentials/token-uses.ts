import type { Token } from '@lockstep/auth/token/lookup';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import { isClientError, LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { encodeTransaction, type TransactionExpectation } from '../../apply/transaction.ts';
import { findValidToken } from '../authorize/authenticate.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { MaybeScopedRequest } from '../scope.ts';

/**
 * Records one use of a token with `num_uses`, in its own transaction.
 *
 * @throws {LockstepError} `denied` if another request spent the last use.
 */
export async function consumeTokenUse(runtime: Runtime, token: Token, deadline: number): Promise<void> {
  const { restoredIndex } = runtime;
  const { facts, expects } = runtime.buildTokenUse(token);
  if (facts.length === 0) return;
  const alive: TransactionExpectation = { kind: 'token-alive', tokenId: token.id };
  const transaction = encodeTransaction({ facts, expects: [...expects, alive], idempotency: undefined, restoredIndex });
  const { kind } = await runtime.record(transaction, deadline, { allowedWhenDiskFull: false });
  if (kind === 'applied') return;
  if (kind === 'conflict') throw new LockstepError('denied', 'permission denied');
  throw new LockstepError(
    'unavailable',
    'the use of this token could not be recorded; nothing else was done, try again',
  );
}

/** The CLI requests this path before a deletion, for which a script may have created a token with a single use. */
const impactPath = 'sys/access/impact';

/** Refuses a limited-use token where it must not spend a use. Serving it for free would lift its limit. */
export function requireSpendableUse(path: string, token: Token | undefined): void {
  if (path === impactPath && token !== undefined && token.numUses > 0)
    throw new LockstepError('failed-precondition', `${impactPath} does not accept a token with a use limit`);
}

/** What is known about the token of a failed request. */
export interface FailedTokenUse {
  readonly now: TimeMs;
  readonly deadline: number;
  /** The caller's token, if the request was admitted. */
  readonly token?: Token | undefined;
  /** True if the route needs no token. */
  readonly isPublic?: boolean;
}

/**
 * Counts a failed request against its token's use limit, unless the request was already counted.
 *
 * @returns The error to send. If counting fails, the original error is withheld, because it could reveal information.
 */
export async function consumeTokenUseOnFailure(
  runtime: Runtime,
  request: MaybeScopedRequest,
  use: FailedTokenUse,
  error: unknown,
): Promise<unknown> {
  if (request.token === undefined || runtime.chargedRequests.has(request) || !isClientError(error)) return error;
  try {
    const token = use.token ?? findValidToken(runtime, request.token, use.now);
    if (token === undefined || token.numUses === 0 || isUseExempt(request, use)) return error;
    if (token.boundCidrs.length === 0 || isAddressInCidrs(token.boundCidrs, request.remoteAddress))
      await consumeTokenUse(runtime, token, use.deadline);
    return error;
  } catch (cause) {
    // Keep the original error: clients match its message to detect a wrapping token that was already used.
    return request.path === 'sys/wrapping/unwrap' ? error : cause;
  }
}

/**
 * Returns true if the request does not count against a token's use limit. As in OpenBao, unauthenticated routes and the
 * CLI's mount lookup are exempt. So are a refused impact check, and a combined request, whose items the client then
 * sends singly.
 */
function isUseExempt({ path, items }: MaybeScopedRequest, { isPublic }: FailedTokenUse): boolean {
  if (isPublic === true || items !== undefined) return true;
  return path === impactPath || path.startsWith('sys/internal/ui/mounts/');
}
