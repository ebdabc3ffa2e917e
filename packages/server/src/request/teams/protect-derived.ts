// Reserves the objects that a team derives for the server, whose nested requests are not admitted. A client cannot
// change them, even with a root token. An import and a cluster file use these routes too.
import { listDirectGroups, readGroup, readStoredGroupIds } from '@lockstep/auth/identity/read-identity';
import { LockstepError } from '@lockstep/contract/errors';
import { isListOperation } from '@lockstep/contract/operation';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { teamPolicyPrefix } from '@lockstep/service/team-names';
import type { ResolvedRoute } from '../resolution.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';
import { findTeamOfGroup } from './find-team.ts';

type Reader = Pick<StateReader, 'state'>;
type FieldValues = { readonly [name: string]: unknown };

const namedObjectPath = new RegExp(`^sys/(?:policies/acl/${teamPolicyPrefix}|service-owners/|access-rules/)([^/]+)$`);
const groupRoutePath = /^group(?:\/(?:id|name)\/:\w+)?$/;

/** @throws {LockstepError} `failed-precondition` if the request changes a team's policy, group, record or rule. */
export function requireUnderivedTeamObject(
  runtime: Reader,
  scope: Scope,
  { mount: { view }, route, target }: ResolvedRoute,
  fields: FieldValues,
): void {
  if (route.operation === 'read' || isListOperation(route.operation)) return;
  if (view.path === 'sys/')
    for (const { path } of [{ path: target.storedPath }, ...(target.equivalentPaths ?? [])]) {
      const team = findTeamOfGroup(runtime, scope, namedObjectPath.exec(path)?.[1] ?? '');
      if (team !== undefined) throw createRefusal(path, team.name, 'lockstep team set');
    }
  if (view.path !== 'identity/') return;
  if (route.path === 'entity/merge') requireSameMemberships(runtime, scope, fields);
  if (!groupRoutePath.test(route.path)) return;
  const { id, name } = fields;
  const byId = typeof id === 'string' && id !== '' ? readGroup(runtime.state(scope.mounts.identity), id) : undefined;
  for (const group of [byId?.name, name].filter((one) => typeof one === 'string')) {
    const team = findTeamOfGroup(runtime, scope, group);
    if (team !== undefined) throw createRefusal(`the group "${group}"`, team.name, 'lockstep team add or team remove');
  }
}

/** The target of a merge receives the groups of the other entities. */
function requireSameMemberships(runtime: Reader, scope: Scope, fields: FieldValues): void {
  const state = ignoreConflicts(runtime.state(scope.mounts.identity), 'the merge reads the memberships again');
  const present = new Set(listDirectGroups(state, String(fields['to_entity_id'])).map(({ id }) => id));
  const sourceIds = [fields['from_entity_ids']].flat().map(String);
  const added = new Set(sourceIds.flatMap((id) => readStoredGroupIds(state, id)));
  for (const id of added.difference(present)) {
    const group = readGroup(state, id)?.name ?? '';
    const team = findTeamOfGroup(runtime, scope, group);
    if (team === undefined) continue;
    throw new LockstepError(
      'failed-precondition',
      `the merge would add an entity to "${group}"; first add it to the team "${team.name}", or remove the other entity`,
    );
  }
}

const createRefusal = (object: string, team: string, remedy: string): LockstepError =>
  new LockstepError(
    'failed-precondition',
    `${object} is derived from the team "${team}", so only the server writes it; use ${remedy} instead`,
  );
