// Checks that the credentials of a slow request are still valid before its client receives them.
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import type { RequestContext } from '../admitted-request.ts';
import { findValidToken } from '../authorize/authenticate.ts';
import type { LogWriter, TokenVerifier } from '../runtime-interfaces.ts';

/**
 * Throws if the deadline has passed, the client has disconnected, or the caller's token or the lease is no longer
 * valid.
 */
export async function revalidateRequest(
  runtime: LogWriter,
  { request, admitted, deadline }: RequestContext,
  leaseId: string | undefined,
): Promise<void> {
  const now = await runtime.confirmRead(deadline);
  if (request.signal.aborted || performance.now() > deadline)
    throw new LockstepError(
      'deadline-exceeded',
      'the request timed out or the client disconnected; anything it created is being revoked',
    );
  const alive = admitted.expects.filter(({ kind }) => kind === 'token-alive' || kind === 'before');
  if (!runtime.areExpectationsMet(alive, now)) throw new LockstepError('denied', 'permission denied');
  if (leaseId === undefined) return;
  const lease = readLease(runtime.state(admitted.scope.mounts.lease), leaseId);
  if (lease === undefined || lease.isRevoking || lease.expiresMs <= now)
    throw new LockstepError('failed-precondition', 'the lease was revoked while the request was in flight');
}

/** Throws if a newly issued token in the reply is no longer valid. Does not check the caller's own token. */
export async function revalidateIssuedTokens(
  runtime: LogWriter & TokenVerifier,
  deadline: number,
  issued: readonly (string | undefined)[],
): Promise<void> {
  const tokens = issued.filter((token) => token !== undefined).filter((token) => token !== '');
  if (tokens.length === 0) return;
  const now = await runtime.confirmRead(deadline);
  if (tokens.some((token) => findValidToken(runtime, Secret.fromText(token), now) === undefined))
    throw new LockstepError('failed-precondition', 'the token was revoked while the request was in flight');
}
