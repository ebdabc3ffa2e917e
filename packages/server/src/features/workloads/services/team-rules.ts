// The limits that teams put on every service.
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { hostGroupPrefix, servicePrefix } from '../../../apply/services/records.ts';
import type { NestedRequests } from '../../../request/nested-requests.ts';
import { listOwnedNames } from '../../access/teams/owned-objects.ts';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { ParsedService } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../request/scope.ts';
import { findEnvironmentOfName, findEnvironmentOfService, findTeamOfGroup } from '../../../request/teams/find-team.ts';

type Reader = Pick<StateReader, 'state'>;

/**
 * Maximum services and host groups of an environment. Each has a policy, so one member could otherwise use up the
 * namespace's services and policies. A team with all 16 environments uses less than two thirds of either.
 */
const environmentLimits = {
  services: { prefix: servicePrefix, max: 200 },
  'host groups': { prefix: hostGroupPrefix, max: 64 },
} as const;

/** @throws {LockstepError} `failed-precondition` if the environment of a new object is full. `sudo` is exempt. */
export async function requireRoomInEnvironment(
  { runtime, scope, call }: NestedRequests,
  kind: keyof typeof environmentLimits,
  name: string,
): Promise<void> {
  const environment = findEnvironmentOfName(runtime, scope, name)?.group;
  if (environment === undefined || call.caller?.hasSudo === true) return;
  const { prefix, max } = environmentLimits[kind];
  const state = ignoreConflicts(runtime.state(scope.mounts.service), 'concurrent writes may exceed the limit slightly');
  if ((await listOwnedNames(state, prefix, environment)).length < max) return;
  throw new LockstepError(
    'failed-precondition',
    `environment "${environment}" may have at most ${max} ${kind}; remove one, or ask an administrator to add "${name}"`,
  );
}

/**
 * Checks that a service's name, owner and host groups belong to the same environment, or to none. These rules also bind
 * a caller with `sudo`.
 *
 * @param currentOwner - A service that is older than the environment of its name may keep its owner.
 * @throws {ServiceError} `denied`
 */
export function requireOwnEnvironment(
  runtime: Reader,
  scope: Scope,
  { name, definition }: ParsedService,
  currentOwner: string | undefined,
): void {
  const owner = definition.owner.toLowerCase();
  const refuse = (keyPath: readonly string[], rule: string): never => {
    throw new ServiceError(name, keyPath, rule, 'denied');
  };
  const environment = findEnvironmentOfService(runtime, scope, name)?.group;
  if (environment !== undefined && owner !== environment && owner !== currentOwner?.toLowerCase())
    refuse(['owner'], `must be "${environment}", because the service belongs to that environment; omit it`);
  if (owner !== environment && findTeamOfGroup(runtime, scope, owner) !== undefined)
    refuse(
      ['owner'],
      `is the group "${owner}" of a team, and the service is not of that environment; name the service TEAM-ENVIRONMENT-NAME`,
    );
  for (const group of listPlaceGroups(definition.runs_on)) {
    const ofGroup = findEnvironmentOfName(runtime, scope, group)?.group;
    if (ofGroup !== undefined && ofGroup !== owner)
      refuse(['runs_on', 'hosts'], `has the group "${group}", which runs only the services of "${ofGroup}"`);
  }
}
