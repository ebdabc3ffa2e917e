// Creates, replaces and deletes a service together with its derived objects.
import { readCounter } from '@lockstep/contract/counter';
import type { Call, Decision } from '@lockstep/contract/engine';
import type { EngineEvent } from '@lockstep/contract/engine-event';
import { assert, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { expectBelow } from '@lockstep/contract/read-set';
import type { ServiceDryRun } from '@lockstep/reports/service-reports';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { expandService, type ServiceExpansion } from '@lockstep/service/expand-service';
import { jobEventsFactVersion, namesJobEvents } from '@lockstep/service/job-events';
import { servicesPerNamespaceMax } from '@lockstep/service/limits';
import { getLoginMount, includesPlace } from '@lockstep/service/places';
import { listNeeds } from '@lockstep/service/needs';
import { type ParsedService, usesFilesVariable } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { type ServiceFact, type ServiceRecord, serviceRecordCodec } from '../../../apply/services/facts.generated.ts';
import { serviceCountKey } from '../../../apply/services/records.ts';
import { listOwnerRecords } from '../../../request/services/owner-records.ts';
import { readVersionIndex } from '../../../apply/history/records.ts';
import { getServicePath } from '@lockstep/service/names';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { createOwnerCheck } from '../../../request/services/owner-access.ts';
import { findNameViolation } from '../../../request/services/certificate-names.ts';
import { deleteObjects, reconcileObjects } from './derived-objects.ts';
import { loadEnvironment } from './environment.ts';
import { addHostedService, removeHostedService } from './host-groups.ts';
import { keepEarlierIdentity, listIdentityWarnings } from './delivered-identity.ts';
import { NestedRequests } from '../../../request/nested-requests.ts';
import {
  listOwnerViolations,
  requireAllowedOwner,
  requireAllowedPlace,
  requireCallerHasNeeds,
  requireMembership,
} from './ownership.ts';
import { formatService, readService, type StoredService, toStoredService } from './read-services.ts';
import { buildRetirement, requireRoomToRetire } from '../../access/containment/retire.ts';
import { deriveServicePrincipal } from '../../../request/services/service-links.ts';
import { deleteUneditedEntities, requireUneditedEntities } from './service-entity.ts';
import { createMountFinder } from '../../../request/routing/mount-finder.ts';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { findFileReservation } from '@lockstep/service/delivery/reserved-variables';
import { listKvRequirements } from '@lockstep/service/required-fields';
import { findRequestViolation } from './allowed-requests.ts';
import { requireOwnEnvironment, requireRoomInEnvironment } from './team-rules.ts';

/** A node of an earlier version cannot parse such files, and would derive another delivery. */
const fileKindsFactVersion = 15;

interface WriteOptions {
  /** True to run every check, and return the derived objects instead of recording them. */
  readonly isDryRun: boolean;
  /** The version that the service must have, or 0 if it must not exist. */
  readonly cas: number | undefined;
  readonly replacesCredentials: boolean;
}

/**
 * Stores a definition, and makes its derived objects match it. Records nothing if they all do already.
 *
 * @throws {ServiceError}
 */
export async function writeService(
  runtime: Runtime,
  call: Call,
  service: ParsedService,
  { isDryRun, cas, replacesCredentials }: WriteOptions,
): Promise<Decision<ServiceFact>> {
  const { name, definition } = service;
  const requests = new NestedRequests(runtime, call);
  const before = readService(runtime, requests.scope, name);
  requireVersion(name, before, cas);
  rejectShellVariables(service);
  if (usesFilesVariable(definition) || service.files.some(hasRelayOrNoSource))
    requireFactVersion(call, fileKindsFactVersion, '$LOCKSTEP_FILES, or a file with a relay or without a source,');
  if (namesJobEvents(definition.runs_on)) requireFactVersion(call, jobEventsFactVersion, 'a list of events in a place');
  requireOwnEnvironment(runtime, requests.scope, service, before?.definition.owner);
  requireMembership(runtime, call, name, before?.definition.owner ?? definition.owner);
  requireAllowedOwner(runtime, call, service, before?.definition.owner);
  if (before === undefined && readCounter(call.state.get(serviceCountKey)) >= servicesPerNamespaceMax)
    throw new ServiceError(
      name,
      [],
      `exceeds the limit of ${servicesPerNamespaceMax} services in a namespace`,
      'failed-precondition',
    );
  if (before === undefined) expectBelow(call.state, serviceCountKey, servicesPerNamespaceMax);
  if (before === undefined) await requireRoomInEnvironment(requests, 'services', name);
  const groups = listPlaceGroups(definition.runs_on);
  const oldGroups = listPlaceGroups(before?.definition.runs_on);
  // Each group can need a retirement of its own.
  if (before === undefined || (groups.length > 1 && groups.some((group) => !oldGroups.includes(group))))
    requireRoomToRetire(runtime, call, { kind: 'owner', name: definition.owner });
  const expansion = reviewIdentity(requests, service, await expandIfAllowed(requests, service), before);
  await requireAllowedTransfer(requests, { ...service, ...expansion }, before);
  const derived = await reconcileObjects(
    requests,
    expansion.objects,
    before?.derived ?? [],
    ({ keyPath }, rule) => new ServiceError(name, keyPath, rule, 'failed-precondition'),
  );
  await updateHostGroups(requests, service, expansion, before);
  if (isDryRun) {
    const objects = expansion.objects.map(({ path, data }) => ({ path, data }));
    return {
      reply: buildReply(requests, { derived: objects, changed: requests.changedPaths } satisfies ServiceDryRun),
    };
  }
  const hasMoved = before !== undefined && !includesPlace(definition.runs_on, before.definition.runs_on);
  const generation = (before?.delivery.credentials_generation ?? 0) + Number(replacesCredentials);
  const delivery = { ...expansion.delivery, ...(generation > 0 && { credentials_generation: generation }) };
  const record = { ...buildRecord(requests, service, { ...expansion, delivery }, before), derived };
  const reply = buildReply(requests, formatService(runtime, requests.scope, toStoredService(record)));
  const parentFacts = await requests.finish();
  const isUnchanged =
    before !== undefined && serviceRecordCodec.encode(before).equals(serviceRecordCodec.encode(record));
  if (isUnchanged && parentFacts.length === 0) return { reply };
  const revocations = hasMoved ? listMoveRevocations(runtime, call, before, groups) : [];
  return {
    facts: [{ type: 'serviceWritten', ...record }],
    parentFacts: [...parentFacts, ...revocations],
    events: [buildEvent('write', name)],
    reply,
  };
}

function hasRelayOrNoSource({ sources }: ParsedService['files'][number]): boolean {
  return sources.length === 0 || sources.some(({ kind }) => kind === 'relay');
}

function requireVersion(name: string, current: StoredService | undefined, cas: number | undefined): void {
  if (cas === undefined || cas === (current?.version ?? 0)) return;
  const problem = cas === 0 ? 'already exists; choose another name' : `does not have version ${cas}; read it again`;
  throw new LockstepError('failed-precondition', `service "${name}" ${problem}`, { field: 'cas' });
}

/** Deletes a service and its derived objects, and revokes its tokens. Succeeds if the service does not exist. */
export async function deleteService(runtime: Runtime, call: Call, name: string): Promise<Decision<ServiceFact>> {
  const requests = new NestedRequests(runtime, call);
  const service = readService(runtime, requests.scope, name);
  if (service === undefined) return { reply: {} };
  const { owner, runs_on: place } = service.definition;
  requireMembership(runtime, call, name, owner);
  await deleteUneditedEntities(requests, service);
  await deleteObjects(requests, service.derived);
  for (const group of listPlaceGroups(place)) await removeHostedService(requests, group, name);
  return {
    facts: [{ type: 'serviceDeleted', name }],
    parentFacts: [...(await requests.finish()), buildRevocation(runtime, call, service)],
    events: [buildEvent('delete', name)],
    reply: {},
  };
}

/**
 * The policies are checked before the roles are read, so that an error says nothing about a role that the caller cannot
 * use.
 */
async function expandIfAllowed(requests: NestedRequests, service: ParsedService): Promise<ServiceExpansion> {
  const { runtime, call, scope } = requests;
  const { name, definition } = service;
  const needs = listNeeds(service, createMountFinder(runtime, scope));
  const [violation] = listOwnerViolations(runtime, scope, { name, owner: definition.owner, needs });
  if (violation !== undefined) throw violation;
  requireAllowedPlace(runtime, call, service);
  requireCallerHasNeeds(runtime, call, service, needs);
  for (const need of needs) {
    if (need.kind !== 'certificate' && need.kind !== 'allowed') continue;
    const rule =
      need.kind === 'certificate'
        ? findNameViolation(runtime, scope, need)
        : findRequestViolation(runtime, scope, need);
    if (rule !== undefined) throw new ServiceError(name, need.keyPath, rule);
  }
  const environment = await loadEnvironment(requests, needs);
  const expansion = expandService(service, environment, createOwnerCheck(runtime, scope, definition.owner));
  requireCallerHasNeeds(runtime, call, service, expansion.reports);
  for (const path of expansion.omittedReports)
    requests.warnings.push(
      `a CA rotation will not wait for the service; grant its owner "update" and "delete" on "${path}", and write it again`,
    );
  return expansion;
}

function reviewIdentity(
  { runtime, scope, warnings }: NestedRequests,
  { name, definition }: ParsedService,
  expansion: ServiceExpansion,
  before: StoredService | undefined,
): ServiceExpansion {
  const delivery = keepEarlierIdentity({ definition, ...expansion }, before);
  const findPeer = (peer: string): StoredService | undefined =>
    peer === name ? undefined : readService(runtime, scope, peer);
  warnings.push(...listIdentityWarnings({ definition, delivery }, before, findPeer));
  return { ...expansion, delivery };
}

/**
 * Throws if a write without `sudo` takes an entity that an administrator has edited to a new service, place or auth
 * mount.
 */
async function requireAllowedTransfer(
  { runtime, call, scope }: NestedRequests,
  service: ParsedService & ServiceExpansion,
  before: StoredService | undefined,
): Promise<void> {
  const place = service.definition.runs_on;
  const isSame =
    before !== undefined &&
    includesPlace(before.definition.runs_on, place) &&
    before.loginMount === findMountByPath(runtime.state(scope.mounts.system), getLoginMount(place))?.view.id;
  if (!isSame && call.caller?.hasSudo !== true) await requireUneditedEntities(runtime, scope, service);
}

async function updateHostGroups(
  requests: NestedRequests,
  { name, definition: { runs_on: place } }: ParsedService,
  { watched, pkiMounts }: ServiceExpansion,
  before: StoredService | undefined,
): Promise<void> {
  const groups = listPlaceGroups(place);
  for (const group of listPlaceGroups(before?.definition.runs_on))
    if (!groups.includes(group)) await removeHostedService(requests, group, name);
  for (const group of groups)
    await addHostedService(requests, group, { name, watched, pkiMounts }).catch((error: unknown) => {
      if (!(error instanceof LockstepError) || error.code !== 'failed-precondition') throw error;
      throw new ServiceError(name, ['runs_on', 'hosts'], `is refused, because ${error.message}`, error.code);
    });
}

function buildRecord(
  { runtime, call, scope }: NestedRequests,
  service: ParsedService,
  { delivery, watched, pkiMounts }: ServiceExpansion,
  before: StoredService | undefined,
): Omit<ServiceRecord, 'derived'> {
  const { name, definition } = service;
  const definitionJson = JSON.stringify(definition);
  const deliveryJson = JSON.stringify(delivery);
  const loginMount = findMountByPath(runtime.state(scope.mounts.system), getLoginMount(definition.runs_on))?.view.id;
  assert(loginMount !== undefined, 'the expansion checks the auth method');
  const lastVersion =
    before?.version ?? readVersionIndex(runtime.state(scope.mounts.history), getServicePath(name)).lastVersion;
  const isSame = before?.definitionJson === definitionJson && before.deliveryJson === deliveryJson;
  return {
    name,
    definitionJson,
    deliveryJson,
    version: lastVersion + Number(!isSame),
    createdMs: before?.createdMs ?? call.now,
    updatedMs: isSame ? before.updatedMs : call.now,
    watched,
    pkiMounts,
    loginMount,
    requirements: listKvRequirements(service, createMountFinder(runtime, scope)),
    ownerRecords: listOwnerRecords(runtime, scope, definition.owner).map((record) => record.name),
  };
}

const buildReply = ({ warnings }: NestedRequests, data: JsonObject): Decision<ServiceFact>['reply'] =>
  warnings.length === 0 ? { data } : { data, warnings };

/** The host groups that remain keep their credentials. */
function listMoveRevocations(
  runtime: Runtime,
  call: Call,
  before: StoredService,
  groups: readonly string[],
): readonly FactRecord[] {
  const oldGroups = listPlaceGroups(before.definition.runs_on);
  const removed = oldGroups.filter((group) => !groups.includes(group));
  if (removed.length === oldGroups.length) return [buildRevocation(runtime, call, before)];
  return removed.map((group) => buildRevocation(runtime, call, before, group));
}

function buildRevocation(
  runtime: Runtime,
  call: Call,
  { name, createdMs, definition }: StoredService,
  group?: string,
): FactRecord {
  const principal = deriveServicePrincipal(call.namespace.id, name, group);
  const team = { kind: 'owner', name: definition.owner } as const;
  return buildRetirement(runtime, call, { principal, team, createdMs, allowsLaterLinks: true });
}

const buildEvent = (action: 'write' | 'delete', name: string): EngineEvent => ({
  type: `service/${action}`,
  path: `services/${name}`,
  metadata: { name },
});

/** An agent would refuse to write such a variable to the service's `env` file. */
function rejectShellVariables({ name, variables }: ParsedService): void {
  for (const mapping of variables) {
    if (mapping.kind === 'secret' || mapping.kind === 'required') continue;
    const value = mapping.kind === 'value' ? mapping.value : undefined;
    if (findFileReservation({ name: mapping.name, value }) === 'shell')
      throw new ServiceError(
        name,
        ['env', mapping.name],
        "is a reserved variable that can run code in a shell which loads the service's env file; choose another name",
      );
  }
}
