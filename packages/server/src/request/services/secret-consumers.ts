// Tells a KV mount which services a write would break. `engine-kv/required-fields.ts` then checks the write.
//
// A service's record stores what it requires of each KV secret, and its transaction updates an index from the path to
// the services. Like a definition, the index does not follow a mount that moves. A KV write depends on its path's
// entry, so it commits before or after a service's write.
import type { Caller } from '@lockstep/contract/engine';
import type { FieldChange, Objection, SecretConsumers } from '@lockstep/contract/secret-consumers';
import type { ServiceDefinition } from '@lockstep/reports/service-reports';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { getServicePath } from '@lockstep/service/names';
import { createLostFieldFinder } from '@lockstep/service/required-fields';
import { createReservedFieldFinder, type ReservedFieldFinder } from '@lockstep/service/reserved-fields';
import { readConsumerNames, readServiceRecord } from '../../apply/services/records.ts';
import type { PermissionSource } from '../authorize/authenticate.ts';
import { findGroupAcl } from './owner-access.ts';
import type { Scope } from '../scope.ts';

/** Maximum number of further services that an objection names or counts. */
const describedOthersMax = 5;

export type ConsumerSource = PermissionSource & { readonly withoutTracking: <T>(work: () => T) => T };

/** Implements `ClusterView.findSecretConsumers`. A secret without services costs one read. */
export function findSecretConsumers(runtime: ConsumerSource, scope: Scope, path: string): SecretConsumers | undefined {
  const names = readConsumerNames(runtime.state(scope.mounts.service), path);
  if (names === undefined) return undefined;
  return {
    describe: (caller) => describeService(names, caller),
    // Each write of one of the services also writes the index, so the decision need not depend on their records.
    findObjection: (...write) =>
      runtime.withoutTracking(() => findObjection({ runtime, scope, path }, names, ...write)),
  };
}

interface UsedSecret {
  readonly runtime: PermissionSource;
  readonly scope: Scope;
  readonly path: string;
}

interface BrokenService extends Pick<Objection, 'fields' | 'reservedVariables'> {
  readonly name: string;
  readonly owner: string;
}

async function findObjection(
  secret: UsedSecret,
  names: readonly string[],
  ...[change, caller]: Parameters<SecretConsumers['findObjection']>
): Promise<Objection | undefined> {
  const checkedOwners = new Set<string>();
  let strongest: BrokenService | undefined;
  let isBlocking = false;
  for await (const service of findBrokenServices(secret, names, change, checkedOwners)) {
    checkedOwners.add(service.owner);
    isBlocking = mayWrite(secret, service.owner);
    if (isBlocking || strongest === undefined) strongest = service;
    if (isBlocking) break;
  }
  if (strongest === undefined) return undefined;
  const { name, fields, reservedVariables } = strongest;
  // A search examines a limited number of prefixes, so this one must not be part of the one that decides.
  const remaining = names.filter((other) => other !== name);
  const others = await describeOthers(findBrokenServices(secret, remaining, change, new Set()), caller);
  return { service: describeService([name], caller), fields, reservedVariables, isBlocking, others };
}

async function* findBrokenServices(
  { runtime, scope, path }: UsedSecret,
  names: readonly string[],
  change: FieldChange,
  skippedOwners: ReadonlySet<string>,
): AsyncGenerator<BrokenService> {
  const state = runtime.state(scope.mounts.service);
  const listLostFields = createLostFieldFinder(change);
  const listNewReservedVariables = createReservedVariableFinder(change);
  const pacer = { yieldedAtMs: performance.now() };
  for (const name of names) {
    await yieldIfTimeSliceElapsed(pacer);
    const record = readServiceRecord(state, name);
    const requirement = record?.requirements.find((one) => one.path === path);
    if (record === undefined || requirement === undefined) continue;
    const definition: ServiceDefinition = JSON.parse(record.definitionJson);
    if (skippedOwners.has(definition.owner)) continue;
    const fields = listLostFields(requirement, definition);
    const reservedVariables = listNewReservedVariables(requirement, definition);
    if (fields.length + reservedVariables.length > 0)
      yield { name, owner: definition.owner, fields, reservedVariables };
  }
}

/** Stops after a few services, because each costs time in proportion to the secret's fields. */
async function describeOthers(
  services: AsyncIterable<BrokenService>,
  caller: Caller | undefined,
): Promise<readonly string[]> {
  const named: string[] = [];
  let hiddenCount = 0;
  for await (const { name } of services) {
    if (named.length + hiddenCount === describedOthersMax) return [...named, 'other services'];
    if (mayRead(name, caller)) named.push(`service "${name}"`);
    else hiddenCount += 1;
  }
  return hiddenCount === 0 ? named : [...named, `${hiddenCount} other ${hiddenCount === 1 ? 'service' : 'services'}`];
}

/** It compares names and not values, so that a refusal cannot confirm a guess of a stored value. */
function createReservedVariableFinder({
  stored,
  written,
}: FieldChange): (...service: Parameters<ReservedFieldFinder>) => readonly string[] {
  const findBefore = createReservedFieldFinder(stored);
  const findAfter = createReservedFieldFinder(written);
  return (...service) => {
    const after = new Set(findAfter(...service).map(({ variable }) => variable));
    if (after.size === 0) return [];
    return [...after.difference(new Set(findBefore(...service).map(({ variable }) => variable)))];
  };
}

function mayWrite({ runtime, scope, path }: UsedSecret, owner: string): boolean {
  const mount = findMountByPath(runtime.state(scope.mounts.system), path)?.view.path ?? '';
  const acl = findGroupAcl(runtime, scope, owner);
  const granted = typeof acl === 'string' ? [] : acl.capabilities(`${mount}data/${path.slice(mount.length)}`);
  return granted.includes('update') || granted.includes('patch');
}

function describeService(names: readonly string[], caller: Caller | undefined): string {
  const visible = names.find((name) => mayRead(name, caller));
  return visible === undefined ? 'a service' : `service "${visible}"`;
}

function mayRead(service: string, caller: Caller | undefined): boolean {
  return caller?.listCapabilities?.(getServicePath(service)).some((one) => one === 'read' || one === 'root') === true;
}
