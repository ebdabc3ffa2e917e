import { isBatchToken } from '@lockstep/auth/token/batch-token';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import { calculateTtl } from '@lockstep/contract/ttl';
import { ReadSet } from '@lockstep/contract/read-set';
import type { TransactionExpectation } from '../../apply/transaction.ts';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { requireExpiryOutsideStep, requireTtlOutsideStep, type RequestTime } from '@lockstep/contract/clock-step';
import { areRequestedCallsAllowed, createExternalCallsPausedError } from '../../apply/external-calls.ts';
import { requestDeadlineMs } from '../../limits.ts';
import type { EngineRunner } from '../../request/host-interfaces.ts';
import { findIssuingEngine } from '../../request/resolve-mount.ts';
import { requireLease } from './read-routes.ts';
import { findTokenByLeaseId, type LeaseCall } from './token-leases.ts';
import { getCallScope, getRoutingState, getTenantId } from '../../request/scope.ts';
import { type ConflictRetrier, retryConflicts } from '../../request/conflicts/conflict-retrier.ts';

/**
 * Renews a credential in the external system, then records the lease's new expiry. This order ensures that the lease
 * never outlives the credential. If recording fails, the credential is revoked at the old expiry.
 */
export async function renewLease(host: EngineRunner, options: Renewal): Promise<Reply> {
  const deadline = performance.now() + requestDeadlineMs;
  const retried = { tenant: getTenantId(options.call.namespace), route: 'renew lease', deadline };
  return await retryConflicts(host.conflicts, retried, async (retrier, isRetry) => {
    const call = isRetry ? { ...options.call, now: await host.confirmRead(deadline) } : options.call;
    const reads = new ReadSet();
    return await host.trackReadsAsync(reads, () => renew(host, reads, { ...options, call }, retrier));
  });
}

interface Renewal {
  readonly call: LeaseCall & RequestTime;
  readonly id: string;
  readonly incrementSeconds: number;
}

async function renew(
  host: EngineRunner,
  reads: ReadSet,
  options: Renewal,
  retrier: Pick<ConflictRetrier, 'expectUnreserved'>,
): Promise<Reply> {
  const { call, incrementSeconds } = options;
  const { mounts } = getCallScope(call);
  if (findTokenByLeaseId(host, options.id, call) !== undefined)
    throw new LockstepError('invalid-input', 'tokens cannot be renewed through this endpoint');
  const lease = requireLease(host, call, options.id);
  if (lease.isRevoking || lease.expiresMs <= call.now) throw new LockstepError('invalid-input', 'lease expired');
  const mount = findIssuingEngine(host, getRoutingState(host, mounts), lease.mount);
  if (!lease.isRenewable || mount?.engine.renew === undefined)
    throw new LockstepError('invalid-input', 'lease is not renewable');
  if (!areRequestedCallsAllowed(host)) throw createExternalCallsPausedError();
  // The engine may change an external system, so the known times are checked first.
  requireExpiryOutsideStep(call, lease.expiresMs);
  requireTtlOutsideStep(call, incrementSeconds);
  const renewal = {
    payload: lease.payload,
    issuedMs: TimeMs(lease.issuedMs),
    expiresMs: lease.expiresMs,
    incrementSeconds,
  };
  const decision = await mount.engine.renew(host.createInternalCall(mount.view, call.now, call.signal), renewal);
  const { lease: grant } = decision;
  if (grant === undefined) throw new Error(`${mount.engine.kind} renews a lease without granting it`);
  const ttl = calculateTtl(mount.view, {
    ttlSeconds: incrementSeconds > 0 ? incrementSeconds : grant.ttlSeconds || lease.ttlSeconds,
    periodSeconds: 0,
    explicitMaxTtlSeconds: grant.maxTtlSeconds,
    ageSeconds: Math.ceil((call.now - lease.issuedMs) / 1_000),
  });
  const longestMs = call.now + ttl.seconds * 1_000;
  const expiresMs = lease.maxExpiresMs === 0 ? longestMs : Math.min(lease.maxExpiresMs, longestMs);
  if (ttl.seconds === 0) throw new LockstepError('invalid-input', 'past the max TTL, cannot renew');
  requireExpiryOutsideStep(call, expiresMs);
  const { factVersion } = host;
  const renewed = leaseFacts.encode({
    type: 'leaseRenewed',
    id: lease.id,
    expiresMs,
    renewedMs: call.now,
    payload: grant.payload,
  });
  const engineFacts = (decision.facts ?? []).map((fact) => ({ mount: mount.view.id, factVersion, fact }));
  await host.recordFacts(
    {
      facts: [{ mount: mounts.lease, factVersion, fact: renewed }, ...engineFacts],
      decidedMs: call.now,
      expects: reads.take<TransactionExpectation>([
        // After the lease expires, the leader may already be revoking it.
        { kind: 'before', timeMs: lease.expiresMs },
        ...(isBatchToken({ id: lease.tokenId }) ? [] : [{ kind: 'token-alive' as const, tokenId: lease.tokenId }]),
        ...retrier.expectUnreserved(),
      ]),
    },
    performance.now() + requestDeadlineMs,
  );
  return {
    lease: { id: lease.id, ttlSeconds: Math.floor((expiresMs - call.now) / 1_000), isRenewable: true },
    ...(ttl.warnings.length === 0 ? {} : { warnings: ttl.warnings }),
  };
}
