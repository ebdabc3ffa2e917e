import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { rootNamespace, type TimeMs } from '@lockstep/contract/ids';
import { isReadOperation } from '@lockstep/contract/operation';
import { awaitsTakeOver, awaitsTakeOverOption } from '@lockstep/contract/take-over';
import type { MountRecord } from '@lockstep/engine-system/facts.generated';
import type { ForwardingFact } from '@lockstep/engine-system/forwarding/facts.generated';
import { isMountForwarded, readStoredMountState } from '@lockstep/engine-system/forwarding/records';
import { readImportRecord } from '@lockstep/engine-system/import-records';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import { authenticateRequest } from '../../../request/authorize/authenticate.ts';
import type { Authorizer, MountRouter, StateReader } from '../../../request/runtime-interfaces.ts';
import { resolveMount } from '../../../request/routing/resolve-mount.ts';
import { rootScope, type Scope, type ScopedRequest } from '../../../request/scope.ts';

/**
 * The stage of a mount's migration. This cluster owns the contents of a `switched` mount, and the source Vault owns
 * them in every other state.
 *
 * - `copied`: the importer has written to it, and it is not forwarded.
 * - `reverted`: it was switched and is forwarded again, so the local copy may have writes that the source Vault lacks.
 */
export type MountMigrationState = 'none' | 'copied' | 'forwarded' | 'switched' | 'reverted';

/** Header with which the importer marks its requests, so that a concurrent switch stops its writes. */
const importHeader = 'x-lockstep-import';

type Runtime = Pick<StateReader, 'state'>;

/** @param path - The mount's path, with a trailing slash. */
export function readMountState(runtime: Runtime, scope: Scope, path: string): MountMigrationState {
  const forwarding = runtime.state(clusterMounts.forwarding);
  if (scope.id === rootNamespace) {
    const stored = readStoredMountState(forwarding, path);
    if (isMountForwarded(forwarding, path)) return stored === '' ? 'forwarded' : 'reverted';
    if (stored !== '') return 'switched';
  }
  const recorded = readImportRecord(runtime.state(scope.mounts.system), path)?.state;
  return recorded === 'copied' || recorded === 'switched' ? recorded : 'none';
}

/** Reports whether a mount is switched, and would remain so without its import record. */
export function isSwitchedByForwarding(runtime: Runtime, scope: Scope, path: string): boolean {
  if (scope.id !== rootNamespace || readMountState(runtime, scope, path) !== 'switched') return false;
  return readStoredMountState(runtime.state(clusterMounts.forwarding), path) !== '';
}

/** Reports whether a mount is the copy of a plugin or AWS mount that starts only when the source Vault has stopped. */
export function isAwaitingTakeOver(mount: MountRecord | undefined): boolean {
  return mount?.options.some(({ key, value }) => key === awaitsTakeOverOption && value === 'true') === true;
}

function isMountedLocally(runtime: Runtime, scope: Scope, path: string): boolean {
  return readMountTable(runtime.state(scope.mounts.system)).byPath.has(path);
}

/**
 * Returns the facts to record when the forwarding of mounts ends. A path without a local mount has nothing to protect.
 */
export function buildSwitchFacts(
  runtime: Runtime,
  call: Pick<Call, 'state'>,
  paths: readonly string[],
): readonly ForwardingFact[] {
  const forwarded = paths.filter((path) => isMountForwarded(call.state, path));
  return [...Map.groupBy(forwarded, (path) => (isMountedLocally(runtime, rootScope, path) ? 'switched' : ''))].map(
    ([state, group]) => ({ type: 'mountStateSet', paths: group, state }),
  );
}

/**
 * Returns the facts to record when a mount is forwarded.
 *
 * @throws {LockstepError} `failed-precondition` if the mount is switched and `reverts` is false.
 */
export function buildRevertFacts(runtime: Runtime, path: string, reverts: boolean): readonly ForwardingFact[] {
  if (readMountState(runtime, rootScope, path) !== 'switched') return [];
  if (!reverts)
    throw new LockstepError(
      'failed-precondition',
      `mount ${path} is switched, and forwarding it would hide every change made here since; to do so, pass revert=true`,
    );
  return [{ type: 'mountStateSet', paths: [path], state: 'reverted' }];
}

/** Rejects a write by an importer that started before the mount was switched. */
export function rejectImportIntoSwitchedMount(
  runtime: Authorizer & MountRouter,
  request: ScopedRequest,
  now: TimeMs,
): void {
  if (isReadOperation(request.operation) || request.headerValues?.(importHeader).includes('true') !== true) return;
  const { scope } = request;
  const view = resolveMount(runtime, scope, request.operation, request.path)?.view;
  const path = view === undefined || awaitsTakeOver(view.options) ? undefined : view.path;
  if (
    path === undefined ||
    !isMountedLocally(runtime, scope, path) ||
    readMountState(runtime, scope, path) !== 'switched'
  )
    return;
  if (authenticateRequest(runtime, request, scope, now) === undefined)
    throw new LockstepError('denied', 'permission denied');
  throw new LockstepError('failed-precondition', `mount ${path} is switched, so an import may not change it`);
}
