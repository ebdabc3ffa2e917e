import type { BuiltInDecision } from '@lockstep/contract/built-in-route';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import { calculateTtl } from '@lockstep/contract/ttl';
import { requireExpiryOutsideStep, requireTtlOutsideStep } from '@lockstep/contract/clock-step';
import type { LeaseFact } from '@lockstep/engine-system/leases/facts.generated';
import { areRequestedCallsAllowed, createExternalCallsPausedError } from '../../../apply/external-calls.ts';
import { expectLiveLease } from '../../../request/credentials/issued-credentials.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { findIssuingEngine } from '../../../request/routing/resolve-mount.ts';
import { requireLease } from './read-routes.ts';
import { findTokenByLeaseId } from './token-leases.ts';
import { getCallScope, getRoutingState } from '../../../request/scope.ts';
import type { Call } from '@lockstep/contract/engine';

interface Renewal {
  readonly call: Call;
  readonly id: string;
  readonly incrementSeconds: number;
}

/**
 * Renews a credential in the external system, then decides the lease's new expiry. This order ensures that the lease
 * never outlives the credential. If recording fails, the credential is revoked at the old expiry.
 */
export async function renewLease(runtime: EngineRunner, options: Renewal): Promise<BuiltInDecision<LeaseFact>> {
  const { call, incrementSeconds } = options;
  const { mounts } = getCallScope(call);
  if (findTokenByLeaseId(runtime, options.id, call) !== undefined)
    throw new LockstepError('invalid-input', 'tokens cannot be renewed through this endpoint');
  const lease = requireLease(runtime, call, options.id);
  // A lease ends with its token, although the leader marks it only later.
  if (lease.isRevoking || !runtime.areExpectationsMet(expectLiveLease(lease), call.now))
    throw new LockstepError('invalid-input', 'lease expired');
  const mount = findIssuingEngine(runtime, getRoutingState(runtime, mounts), lease.mount);
  if (!lease.isRenewable || mount?.engine.renew === undefined)
    throw new LockstepError('invalid-input', 'lease is not renewable');
  if (!areRequestedCallsAllowed(runtime)) throw createExternalCallsPausedError();
  // The engine may change an external system, so the known times are checked first.
  requireExpiryOutsideStep(call, lease.expiresMs);
  requireTtlOutsideStep(call, incrementSeconds);
  const renewal = {
    payload: lease.payload,
    issuedMs: TimeMs(lease.issuedMs),
    expiresMs: lease.expiresMs,
    incrementSeconds,
  };
  const decision = await mount.engine.renew(runtime.createNestedCall(call, mount.view), renewal);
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
  const { factVersion } = runtime;
  return {
    facts: [{ type: 'leaseRenewed', id: lease.id, expiresMs, renewedMs: call.now, payload: grant.payload }],
    parentFacts: (decision.facts ?? []).map((fact) => ({ mount: mount.view.id, factVersion, fact })),
    builtIn: { kind: 'expect-live-lease', expiresMs: lease.expiresMs, tokenId: lease.tokenId },
    reply: {
      lease: { id: lease.id, ttlSeconds: Math.floor((expiresMs - call.now) / 1_000), isRenewable: true },
      ...(ttl.warnings.length === 0 ? {} : { warnings: ttl.warnings }),
    },
  };
}
