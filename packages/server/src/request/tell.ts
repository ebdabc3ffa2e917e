import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import type { DoorRequest } from './door.ts';
import { promptAnswerMs } from '../limits.ts';
import type { Admitted } from './admit.ts';
import type { AuditedRequestLines } from './audited-requests.ts';
import { tokenPresented } from './gate.ts';
import type { Host } from './host.ts';

export interface Asked {
  readonly request: DoorRequest;
  readonly admitted: Admitted;
  readonly deadline: number;
}

/**
 * Wraps the reply if requested and writes its audit line. After a slow request (a paused node, a stalled disk), also
 * checks that the issued credentials are still valid. Any failure revokes the undelivered lease.
 */
export async function tell(
  host: Host,
  of: Asked & { readonly audited: AuditedRequestLines; readonly begunMs: number },
  { reply, leased }: { readonly reply: Reply; readonly leased: Lease | undefined },
): Promise<Reply> {
  try {
    const told = await host.features.wrap(of, reply);
    await of.audited.response(told);
    const leaseId = leased?.id ?? reply.lease?.id;
    if (performance.now() - of.begunMs > promptAnswerMs) {
      if (leaseId !== undefined) await requireAlive(host, of, leaseId);
      await requireTokensAlive(host, of, [reply.auth?.clientToken, told.wrapped?.token]);
    }
    return told;
  } catch (error) {
    if (leased !== undefined) host.endLater(leased);
    throw error;
  }
}

/**
 * Throws if the deadline has passed, the client has disconnected, or the caller's token or the lease is no longer
 * valid.
 */
export async function requireAlive(
  host: Host,
  { request, admitted, deadline }: Asked,
  leaseId: string | undefined,
): Promise<void> {
  const now = await host.confirmRead(deadline);
  if (request.signal.aborted || performance.now() > deadline)
    throw new LockstepError(
      'deadline-exceeded',
      'the request timed out or the client disconnected; anything it created is being revoked',
    );
  const alive = admitted.expects.filter(({ kind }) => kind === 'token-alive' || kind === 'before');
  if (!host.holds(alive, now)) throw new LockstepError('denied', 'permission denied');
  if (leaseId === undefined) return;
  const kept = readLease(host.state(host.mounts.lease), leaseId);
  if (kept === undefined || kept.isRevoking || kept.expiresMs <= now)
    throw new LockstepError('failed-precondition', 'the lease was revoked while the request was in flight');
}

/**
 * Throws if a token in the reply is no longer valid. The caller's own token is not checked, because a login needs none.
 */
async function requireTokensAlive(
  host: Host,
  { deadline }: Asked,
  given: readonly (string | undefined)[],
): Promise<void> {
  const tokens = given.filter((token) => token !== undefined);
  if (tokens.length === 0) return;
  const now = await host.confirmRead(deadline);
  if (tokens.some((token) => tokenPresented(host, Secret.fromText(token), now) === undefined))
    throw new LockstepError('failed-precondition', 'the token was revoked while the request was in flight');
}
