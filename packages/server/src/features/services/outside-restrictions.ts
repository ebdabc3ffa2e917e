// Finds an administrator's limits on a service that lie outside the objects which a write derives.
import { isDeepStrictEqual } from 'node:util';
import { getStringArrayField } from '@lockstep/contract/json';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import type { Acl } from '@lockstep/policy/acl';
import { getServicePolicyName, getServiceRoleName, spiffeMount } from '@lockstep/service/names';
import { noEdits } from '@lockstep/service/object-edits';
import type { ParsedService } from '@lockstep/service/parse-definition';
import { getLoginMount } from '@lockstep/service/places';
import { ServiceError } from '@lockstep/service/service-error';
import { listIdentityPolicies, readIdentity } from '../../request/authenticate.ts';
import { findStoredEdits } from './derived-objects.ts';
import type { NestedRequests } from '../../request/nested-requests.ts';
import type { StoredService } from './read-services.ts';
import { getEditsKey, readRetainedEdits, storeRetainedEdits } from './retained-edits.ts';
import { findServiceAlias } from './service-entity.ts';
import { getScanState } from '../inventory/credentials.ts';

/** Returns the policies that an administrator has added to a service's login role, entity or groups. None binds `sudo`. */
export async function findAttachedAcl(requests: NestedRequests, service: StoredService): Promise<Acl | undefined> {
  const { runtime, scope } = requests;
  const { name, definition } = service;
  const role = await requests.read(`${getLoginMount(definition.runs_on)}role/${getServiceRoleName(name)}`);
  // The service's logins write its alias, and must not conflict with this request.
  const alias = findServiceAlias({ state: (mount) => getScanState(runtime, mount) }, scope, service);
  const identity = alias && readIdentity(runtime, scope, alias.ownerId, getScanState(runtime, scope.mounts.identity));
  const policies = new Set([...getStringArrayField(role ?? {}, 'token_policies'), ...listIdentityPolicies(identity)]);
  policies.delete(getServicePolicyName(name));
  if (policies.size === 0 || requests.call.caller?.hasSudo === true) return undefined;
  return runtime.acls.compile(scope.id, runtime.state(scope.mounts.policy), [...policies].sort());
}

/**
 * Hosts mint a service's SVIDs with their group's role, so a move to hosts discards the edits of the service's own role.
 *
 * @throws {ServiceError} If there are such edits, and the caller lacks `sudo`.
 */
export async function discardSpiffeRoleEdits(
  requests: NestedRequests,
  { name, definition }: ParsedService,
  before: StoredService | undefined,
): Promise<void> {
  const { runtime, call, scope } = requests;
  const mount = findMountByPath(runtime.state(scope.mounts.system), spiffeMount)?.view.id;
  if (mount === undefined || !('hosts' in definition.runs_on)) return;
  const path = `role/${getServiceRoleName(name)}`;
  const key = getEditsKey(requests, { mount, path, copyJson: '' });
  if (call.caller?.hasSudo === true) return storeRetainedEdits(requests, key, noEdits);
  const old = before?.derived.find((reference) => reference.mount === mount);
  const edits = old ? findStoredEdits(old, await requests.read(spiffeMount + path)) : readRetainedEdits(requests, key);
  if (isDeepStrictEqual(edits, noEdits)) return;
  const rule = `would bypass ${spiffeMount}${path}, which an administrator has edited or deleted; ask someone with sudo to write the service`;
  throw new ServiceError(name, ['runs_on', 'hosts'], rule, 'failed-precondition');
}
