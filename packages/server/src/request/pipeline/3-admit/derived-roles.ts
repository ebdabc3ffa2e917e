import type { Caller } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { getHostGroupRoleName, getServicePolicyName, serviceRolePrefix } from '@lockstep/service/names';
import { readHostGroup, readServiceRecord } from '../../../apply/services/records.ts';
import type { StateReader } from '../../runtime-interfaces.ts';
import type { ResolvedRoute } from '../../resolution.ts';
import type { Scope } from '../../scope.ts';

/**
 * Reserves a derived PKI or SPIFFE role for its service or host group. A team creates such roles, so a rule such as
 * `pki/issue/*` would otherwise reach the copy of a role that the same policy denies.
 *
 * @throws {LockstepError} `denied` if the request issues from such a role, without its derived policy or `sudo`.
 */
export function requireOwnDerivedRole(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  resolution: ResolvedRoute,
  caller: Caller | undefined,
): void {
  const [role, prefix, name] = /^(service-|hosts-)(.+)$/.exec(findIssuingRole(resolution) ?? '') ?? [];
  if (name === undefined) return;
  const isService = prefix === serviceRolePrefix;
  const policy = isService ? getServicePolicyName(name) : getHostGroupRoleName(name);
  if (caller && ((caller.isFromOtherNamespace !== true && caller.policies.includes(policy)) || caller.hasSudo)) return;
  const state = ignoreConflicts(runtime.state(scope.mounts.service), 'a role is derived for as long as it exists');
  const record = isService ? readServiceRecord(state, name) : readHostGroup(state, name);
  if (record?.derived.some(({ mount }) => mount === resolution.mount.view.id) === true)
    throw new LockstepError(
      'denied',
      `permission denied: role "${role}" is reserved for tokens with the policy "${policy}"`,
    );
}

function findIssuingRole({ mount: { engine }, route, target }: ResolvedRoute): string | undefined {
  if (engine.kind === 'pki') return target.pathParameters['role'];
  return engine.kind === 'spiffe' && route.path.startsWith('role/:name/mint')
    ? target.pathParameters['name']
    : undefined;
}
