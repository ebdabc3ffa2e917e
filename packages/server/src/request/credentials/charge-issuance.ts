import { readCounter } from '@lockstep/contract/counter';
import type { Call, EncodedDecision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { MountId, TimeMs } from '@lockstep/contract/ids';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { clusterMounts, internalMountId } from '@lockstep/storage/mounts';
import { hostFacts } from '../../apply/facts.generated.ts';
import {
  getLeaseIssuanceGroup,
  issuanceCountStorageKey,
  readIssuanceLimit,
  getTokenIssuanceGroup,
  isTokenIssuanceGroup,
} from '../../apply/issuance-limits.ts';
import { pluginEngines } from '../../apply/plugins/engine.ts';
import type { FactRecord, TransactionExpectation } from '../../apply/transaction.ts';
import type { AdmittedRequest } from '../admitted-request.ts';
import type { IssuedCredentialFacts } from './issued-credentials.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getTenantId } from '../scope.ts';

/** The changes that count a credential against an issuance limit, or the error if the limit is reached. */
export interface IssuanceCharge {
  readonly facts: readonly FactRecord[];
  readonly expects: readonly TransactionExpectation[];
  readonly refusal?: LockstepError;
}

/** Counts the token or lease that a request stores against the issuance limit, if expiry lags and there is one. */
export function chargeIssuanceLimit(
  runtime: Pick<StateReader, 'state'>,
  admitted: AdmittedRequest,
  issued: { readonly decision: EncodedDecision; readonly grants: IssuedCredentialFacts },
): IssuanceCharge {
  return chargeGroup(runtime, getIssuanceGroup(runtime, admitted, issued), admitted.call);
}

/** Like {@link chargeIssuanceLimit}, for the lease of a plugin. */
export function chargeLeaseIssuance(runtime: Pick<StateReader, 'state' | 'factVersion'>, lease: Lease): IssuanceCharge {
  const id = MountId(lease.mount);
  const group = getLeaseIssuanceGroup(
    { id, engine: pluginEngines.secret.token, state: runtime.state(id) },
    lease.payload,
  );
  return chargeGroup(runtime, group, { now: TimeMs(lease.issuedMs), factVersion: runtime.factVersion });
}

function chargeGroup(
  runtime: Pick<StateReader, 'state'>,
  group: string | undefined,
  { now, factVersion }: Pick<Call, 'now' | 'factVersion'>,
): IssuanceCharge {
  const state = runtime.state(internalMountId);
  const limit = group === undefined ? undefined : readIssuanceLimit(state, group, now);
  if (limit === undefined) return { facts: [], expects: [] };
  const key = issuanceCountStorageKey(limit.group);
  if (readCounter(state.get(key)) >= limit.allowance) {
    const kind = isTokenIssuanceGroup(limit.group) ? 'tokens' : 'leases of this mount';
    const refusal = new LockstepError(
      'rate-limited',
      `the removal of expired ${kind} is behind, so new ones are limited to ${limit.allowance} a second; nothing was issued, try again shortly`,
    );
    return { facts: [], expects: [], refusal };
  }
  const fact = hostFacts.encode({ type: 'issuanceCounted', group: limit.group });
  return {
    facts: [{ mount: internalMountId, factVersion, fact }],
    expects: [{ kind: 'below', mount: internalMountId, key, limit: limit.allowance }],
  };
}

function getIssuanceGroup(
  runtime: Pick<StateReader, 'state'>,
  { mount, engine, scope }: AdmittedRequest,
  { decision, grants }: { readonly decision: EncodedDecision; readonly grants: IssuedCredentialFacts },
): string | undefined {
  const { id } = mount.view;
  if (grants.lease !== undefined)
    return getLeaseIssuanceGroup({ id, engine, state: runtime.state(id) }, grants.lease.payload);
  const createsToken =
    id === clusterMounts.token && mount.relativePath.startsWith('create') && (decision.facts ?? []).length > 0;
  // Limit every login with an MFA passcode, even a wrong one or one for a batch token. A request that the limit rejects
  // does not count toward the lockout, so its response must not depend on the passcode.
  const isLogin = grants.login?.record !== undefined || grants.hasCheckedPasscode;
  return createsToken || isLogin ? getTokenIssuanceGroup(getTenantId(scope)) : undefined;
}
