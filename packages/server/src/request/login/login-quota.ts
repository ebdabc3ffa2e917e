import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { loginCountKey } from '@lockstep/auth/token/keys';
import { readCounter } from '@lockstep/contract/counter';
import type { Call, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { readQuotas } from '@lockstep/engine-system/quotas/read-quotas';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord, TransactionExpectation } from '../../apply/transaction.ts';
import type { StateReader } from '../runtime-interfaces.ts';

/**
 * Enforces the lease count quota of a login's role, or else that of its auth mount. Only tokens that are issued under a quota
 * are counted, so that other logins do not write a counter.
 *
 * @returns The fact that counts the token and the precondition that bounds concurrent logins, or undefined without a quota.
 * @throws {LockstepError} `rate-limited` if the quota is used up.
 */
export function chargeLoginQuota(
  runtime: StateReader,
  { factVersion, namespace }: Pick<Call, 'factVersion' | 'namespace'>,
  authMount: MountView,
  token: { readonly id: string; readonly loginRole: string },
): { readonly facts: readonly FactRecord[]; readonly expects: readonly TransactionExpectation[] } | undefined {
  const system = ignoreConflicts(runtime.state(clusterMounts.system), 'a quota applies to logins that start after it');
  const quotas = readQuotas(system).filter(
    ({ kind, path }) => kind === 'lease-count' && path === namespace.path + authMount.path,
  );
  const quota =
    quotas.find(({ role }) => role.toLowerCase() === token.loginRole.toLowerCase()) ??
    quotas.find(({ role }) => role === '');
  if (quota === undefined) return undefined;
  const [mount, role] = [clusterMounts.token, quota.role.toLowerCase()];
  const key = loginCountKey(authMount.id, role);
  if (readCounter(runtime.state(mount).get(key)) >= quota.leasesMax)
    throw new LockstepError('rate-limited', `lease count quota "${quota.name}" exceeded`);
  const fact = tokenFacts.encode({ type: 'tokenCounted', id: token.id, loginMount: authMount.id, role });
  return { facts: [{ mount, factVersion, fact }], expects: [{ kind: 'below', mount, key, limit: quota.leasesMax }] };
}
