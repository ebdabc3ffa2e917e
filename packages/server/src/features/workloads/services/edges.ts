// The edges of services and host groups in the access graph.
import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { resolveNeeds } from '@lockstep/service/needs';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { getNamedRolePath } from '@lockstep/service/pki-role';
import { ServiceError } from '@lockstep/service/service-error';
import type { DerivedReference } from '../../../apply/services/facts.generated.ts';
import { hostGroupPrefix, readHostGroup, servicePrefix } from '../../../apply/services/records.ts';
import type { AccessEdge, AccessNode, EdgeContext, EdgeSupplier } from '../../../request/access-edges.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../request/scope.ts';
import { getScanState } from '../../../background/credential-scans.ts';
import { listDerivedPaths } from './derived-objects.ts';
import { readService, type StoredService } from './read-services.ts';
import { findServiceAlias } from './service-entity.ts';
import {
  appRoleMount,
  getOwnerRecordPath,
  getRolloutPath,
  getServicePath,
  getServiceRoleName,
  getSpiffeRolePath,
} from '@lockstep/service/names';
import { getLoginMount } from '@lockstep/service/places';
import { createMountFinder } from '../../../request/routing/mount-finder.ts';
import { getPkiReportPath, reportCapabilities, spiffeReportPath } from '@lockstep/service/policy-rules';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { listDelegatingRecords } from '../../../request/services/owner-records.ts';

type Reader = Pick<StateReader, 'state'>;

/** A host group runs its services. Both log in with their derived role, and a service also as its entity. */
export const serviceLoginEdges: EdgeSupplier = {
  kinds: ['runs', 'logs-in-as'],
  async *list(context, scope) {
    const reader = untrack(context);
    for (const { node: from, derived, service } of await context.readOnce(readDefinitions, scope)) {
      for (const name of listDerivedPaths(reader, scope, derived))
        if (name.startsWith('auth/')) yield { kind: 'logs-in-as', from, to: { kind: 'role', scope, name } };
      if (service === undefined) continue;
      const alias = findServiceAlias(reader, scope, service);
      if (alias !== undefined) yield { kind: 'logs-in-as', from, to: { kind: 'entity', scope, name: alias.ownerId } };
      for (const name of listPlaceGroups(service.definition.runs_on))
        yield { kind: 'runs', from: { kind: 'host-group', scope, name }, to: from };
    }
  },
};

/** The requests of an agent that the `default` policy allows. */
const agentRequests = [
  ['auth/token/lookup-self', 'read'],
  ['auth/token/renew-self', 'update'],
  ['auth/token/revoke-self', 'update'],
  ['sys/leases/lookup', 'update'],
  ['sys/leases/renew', 'update'],
] as const;

/** Services and host groups depend on their derived objects. A service and its owner depend on the service's needs. */
export const serviceDependencyEdges: EdgeSupplier = {
  kinds: ['depends-on'],
  async *list(context, scope) {
    const reader = untrack(context);
    for (const { node, derived, service } of await context.readOnce(readDefinitions, scope)) {
      for (const path of listDerivedPaths(reader, scope, derived))
        yield { ...buildDependency(node, path), followsMount: true };
      yield* service === undefined ? listHostEdges(node) : iterateLoginEdges(node, service);
      for (const [path, capability] of agentRequests) yield { ...buildDependency(node, path), capability };
      if (service === undefined) continue;
      const alias = findServiceAlias(reader, scope, service);
      if (alias !== undefined)
        yield { kind: 'depends-on', from: node, to: { kind: 'entity', scope, name: alias.ownerId } };
      yield* iterateNeedEdges(reader, node, service);
      yield* iterateRolloutEdges(node, service);
    }
  },
};

/** A service's hosts take their slots with their own tokens. */
function* iterateRolloutEdges({ scope }: AccessNode, { name, definition }: StoredService): Generator<AccessEdge> {
  for (const group of listPlaceGroups(definition.runs_on))
    for (const capability of ['read', 'update'] as const)
      yield { ...buildDependency({ kind: 'host-group', scope, name: group }, getRolloutPath(name)), capability };
}

/** The agent of a host sends these requests to fixed paths. */
function listHostEdges(group: AccessNode): readonly AccessEdge[] {
  return [
    buildDependency(group, `${appRoleMount}login`),
    ...(['read', 'update'] as const).map((capability) => ({ ...buildDependency(group, 'sys/hosts/self'), capability })),
  ];
}

/** Yields what a service needs to obtain its token, its definition and its SVIDs. */
function* iterateLoginEdges(from: AccessNode, { name, definition, delivery }: StoredService): Generator<AccessEdge> {
  const place = definition.runs_on;
  yield buildDependency(from, `${getLoginMount(place)}login`);
  yield { ...buildDependency(from, getServicePath(name)), capability: 'read' };
  for (const group of 'hosts' in place ? listPlaceGroups(place) : [undefined]) {
    const minter: AccessNode = group === undefined ? from : { ...from, kind: 'host-group', name: group };
    if (minter !== from) yield { kind: 'depends-on', from, to: minter };
    for (const action of delivery.spiffe === null ? [] : ['mintjwt', 'mintx509'])
      yield { ...buildDependency(minter, `${getSpiffeRolePath(name, group)}/${action}`), capability: 'update' };
  }
}

function* iterateNeedEdges(reader: Reader, from: AccessNode, service: StoredService): Generator<AccessEdge> {
  const { scope } = from;
  const group = findGroupByName(reader.state(scope.mounts.identity), service.definition.owner);
  const owner = group && ({ kind: 'group', scope, name: group.id } as const);
  const records = listDelegatingRecords(reader, scope, service.definition.owner).map(
    ({ name }): AccessNode => ({ kind: 'role', scope, name: getOwnerRecordPath(name) }),
  );
  const grantors = records.length > 0 ? records : [owner ?? []].flat();
  if (owner !== undefined)
    yield* [{ kind: 'depends-on', from, to: owner }, ...listOwnerEdges(owner, grantors, service)];
  for (const need of resolveNeeds(
    parseDefinition(service.name, service.definition),
    createMountFinder(reader, scope),
  )) {
    if (need instanceof ServiceError) continue;
    const { apiPath, capability } = need;
    for (const grantor of grantors) yield { ...buildDependency(grantor, apiPath), capability };
    // A service issues certificates from its own copy of the role.
    yield need.kind === 'certificate'
      ? buildDependency(from, getNamedRolePath(need))
      : { ...buildDependency(from, apiPath), capability, fields: need.fields };
    for (const action of need.kind === 'certificate' ? ['issue', 'sign'] : [])
      yield { ...buildDependency(from, `${need.mount}${action}/${getServiceRoleName(service.name)}`), capability };
  }
}

/** Lists what an owner and its records need, besides the service's needs, to write the same definition again. */
function listOwnerEdges(
  owner: AccessNode,
  grantors: readonly AccessNode[],
  { name, pkiMounts, definition, delivery }: StoredService,
): readonly AccessEdge[] {
  const mintsItself = delivery.spiffe !== null && !('hosts' in definition.runs_on);
  const reports = [...pkiMounts.map(getPkiReportPath), ...(mintsItself ? [spiffeReportPath] : [])];
  return [
    ...(['read', 'update'] as const).map((capability) => ({
      ...buildDependency(owner, getServicePath(name)),
      capability,
    })),
    ...reports.flatMap((path) =>
      grantors.flatMap((one) =>
        reportCapabilities.map((capability) => ({ ...buildDependency(one, path), capability })),
      ),
    ),
  ];
}

function buildDependency(from: AccessNode, path: string): AccessEdge {
  return { kind: 'depends-on', from, to: { kind: 'path', scope: from.scope, name: path } };
}

/** A service or a host group. */
interface Definition {
  readonly node: AccessNode;
  readonly derived: readonly DerivedReference[];
  readonly service?: StoredService;
}

async function readDefinitions(context: EdgeContext, scope: Scope): Promise<readonly Definition[]> {
  const reader = untrack(context);
  const state = reader.state(scope.mounts.service);
  const found: Definition[] = [];
  for await (const key of scanKeys(state, servicePrefix)) {
    const service = readService(reader, scope, key.slice(servicePrefix.length));
    if (service)
      found.push({ node: { kind: 'service', scope, name: service.name }, derived: service.derived, service });
  }
  for await (const key of scanKeys(state, hostGroupPrefix)) {
    const group = readHostGroup(state, key.slice(hostGroupPrefix.length));
    if (group) found.push({ node: { kind: 'host-group', scope, name: group.name }, derived: group.derived });
  }
  return found;
}

const untrack = ({ runtime }: EdgeContext): Reader => ({ state: (mount) => getScanState(runtime, mount) });
