import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import { defineEngine, type Engine } from '@lockstep/contract/engine';
import type { WritableState } from '@lockstep/contract/state';
import { getTeamGroupName, parseOwnedName, teamsFactVersion } from '@lockstep/service/team-names';
import {
  hostGroupCodec,
  ownerRecordCodec,
  rolloutProgressCodec,
  serviceRevisionsCodec,
  type ServiceFact,
  serviceFacts,
  serviceRecordCodec,
  type TeamRecord,
  teamRecordCodec,
} from './facts.generated.ts';
import {
  adoptedServicePrefix,
  claimCountKey,
  consumersPrefix,
  readConsumerNames,
  findOwnerRecordByGroup,
  hostGroupPrefix,
  ownerByGroupPrefix,
  ownerPrefix,
  readOwnerRecord,
  readServiceRecord,
  revisionsPrefix,
  rolloutPrefix,
  serviceCountKey,
  servicePrefix,
  readTeam,
  teamPrefix,
} from './records.ts';

/** Applies the facts of a service mount. `features/workloads/services` has the routes. */
export const serviceEngine: Engine = defineEngine<ServiceFact>({
  kind: 'service',
  description: 'services and host groups',
  facts: serviceFacts,
  routes: [],
  apply: (state, fact, { factVersion }) => {
    if (factVersion >= teamsFactVersion) countClaims(state, fact);
    applyServiceFact(state, fact);
    return undefined;
  },
});

/** Must run before the fact is applied. See {@link claimCountKey}. */
function countClaims(state: WritableState, fact: ServiceFact): void {
  const isNew = (prefix: string, name: string): boolean =>
    parseOwnedName(name) !== undefined && state.get(prefix + name) === undefined;
  const isClaim =
    (fact.type === 'hostGroupWritten' && isNew(hostGroupPrefix, fact.name)) ||
    (fact.type === 'teamWritten' &&
      fact.environments.flatMap((one) => one.adoptedServices).some((name) => isNew(adoptedServicePrefix, name)));
  if (isClaim) state.put(claimCountKey, encodeCounter(readCounter(state.get(claimCountKey)) + 1));
}

function applyServiceFact(state: WritableState, fact: ServiceFact): void {
  switch (fact.type) {
    case 'serviceWritten':
      indexConsumer(state, fact.name, fact.requirements);
      return setService(state, fact.name, serviceRecordCodec.encode(fact));
    case 'serviceDeleted':
      indexConsumer(state, fact.name, []);
      state.delete(revisionsPrefix + fact.name);
      state.delete(rolloutPrefix + fact.name);
      return setService(state, fact.name, undefined);
    case 'revisionsWritten':
      return state.put(revisionsPrefix + fact.name, serviceRevisionsCodec.encode(fact));
    case 'rolloutProgressed':
      return state.put(rolloutPrefix + fact.name, rolloutProgressCodec.encode(fact));
    case 'hostGroupWritten':
      return state.put(hostGroupPrefix + fact.name, hostGroupCodec.encode(fact));
    case 'hostGroupDeleted':
      return state.delete(hostGroupPrefix + fact.name);
    case 'ownerWritten':
      deleteOwner(state, fact.name);
      state.put(ownerByGroupPrefix + fact.groupId, Buffer.from(fact.name));
      return state.put(ownerPrefix + fact.name, ownerRecordCodec.encode(fact));
    case 'ownerDeleted':
      return deleteOwner(state, fact.name);
    case 'teamWritten':
      return setTeam(state, fact.name, fact);
    case 'teamDeleted':
      return setTeam(state, fact.name, undefined);
    default:
      return fact satisfies never;
  }
}

function indexConsumer(state: WritableState, name: string, secrets: readonly { readonly path: string }[]): void {
  const paths = secrets.map(({ path }) => path);
  const former = readServiceRecord(state, name)?.requirements.map(({ path }) => path) ?? [];
  for (const path of new Set([...former, ...paths])) {
    const names = readConsumerNames(state, path)?.filter((other) => other !== name) ?? [];
    if (paths.includes(path)) names.push(name);
    if (names.length === 0) state.delete(consumersPrefix + path);
    else state.put(consumersPrefix + path, Buffer.from(names.join(' ')));
  }
}

function deleteOwner(state: WritableState, name: string): void {
  const groupId = readOwnerRecord(state, name)?.groupId;
  if (groupId === undefined) return;
  if (findOwnerRecordByGroup(state, groupId)?.name === name) state.delete(ownerByGroupPrefix + groupId);
  state.delete(ownerPrefix + name);
}

function setService(state: WritableState, name: string, record: Uint8Array | undefined): void {
  const key = servicePrefix + name;
  const added = Number(record !== undefined) - Number(state.get(key) !== undefined);
  if (added !== 0) state.put(serviceCountKey, encodeCounter(readCounter(state.get(serviceCountKey)) + added));
  if (record === undefined) state.delete(key);
  else state.put(key, record);
}

function setTeam(state: WritableState, name: string, team: TeamRecord | undefined): void {
  for (const { adoptedServices } of readTeam(state, name)?.environments ?? [])
    for (const service of adoptedServices) state.delete(adoptedServicePrefix + service);
  if (team === undefined) return state.delete(teamPrefix + name);
  for (const environment of team.environments)
    for (const service of environment.adoptedServices)
      state.put(adoptedServicePrefix + service, Buffer.from(getTeamGroupName(name, environment.name)));
  state.put(teamPrefix + name, teamRecordCodec.encode(team));
}
