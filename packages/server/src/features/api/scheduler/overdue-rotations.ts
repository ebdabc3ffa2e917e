// Finds overdue rotations in the engines' records. The schedule index would not show one whose timer is lost.
import type { Reply } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import { NamespaceId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { rotationOverdueMs } from '@lockstep/contract/scheduled-job';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { namespaceRecordKey } from '@lockstep/engine-system/namespaces/keys';
import { clusterMounts, getMountInNamespace, internalMountId } from '@lockstep/storage/mounts';
import { getJobRunTime, type ScheduledJobId } from '@lockstep/storage/schedule-index';
import { findDeferral } from '../../../apply/job-delays.ts';
import type { SealController } from '../../../apply/seal-controller.ts';
import { rotationRecordsPerPageMax } from '../../../limits.ts';
import type { MountRouter } from '../../../request/runtime-interfaces.ts';
import { createNodeRouteFactory, type NodeRoute } from '../../../request/node-route.ts';
import { findEngineForScheduledJob } from '../../../request/routing/resolve-mount.ts';
import { findScope, isNamespaceLive, rootScope, type Scope } from '../../../request/scope.ts';

interface RotationContext {
  readonly runtime: MountRouter;
  readonly sealController: Pick<SealController, 'barrier'>;
}

/** A namespace, mount or record that the search has examined. */
interface Examined {
  /**
   * Where the search resumes: the namespace's ID (empty for the root), and then the mount's ID and the storage key, if
   * any.
   */
  readonly position: readonly string[];
  readonly rotation?: Rotation;
}

interface Rotation {
  readonly path: string;
  readonly kind: 'rotation' | 'renewal' | 'revocation';
  readonly dueMs: number;
  readonly job: ScheduledJobId;
  /** Returns the cause of a delay that the engine has recorded. */
  readonly findRecordedCause: () => string | undefined;
}

export const overdueRotationsRoute: NodeRoute<RotationContext> = createNodeRouteFactory<RotationContext>().harmless({
  operation: 'read',
  path: 'overdue-rotations',
  summary: 'List the scheduled rotations of keys, passwords and CAs that are overdue, in all namespaces',
  access: 'token',
  fields: { from: textField({ description: 'The value of `next` in the previous page', default: '', max: 2_048 }) },
  handle: (node, { from }, { authorizedAt }) => listOverdueRotations(node, from, authorizedAt),
});

/** Returns one page. It may be empty although `next` is not, because the limit applies to the examined records. */
export async function listOverdueRotations(
  node: RotationContext,
  from: string,
  nowMs: number,
  limit: number = rotationRecordsPerPageMax,
): Promise<Reply> {
  const rotations: JsonObject[] = [];
  const report = (
    { path, kind, dueMs }: Pick<Rotation, 'path' | 'kind' | 'dueMs'>,
    describeCause: () => string,
  ): void => {
    if (dueMs + rotationOverdueMs < nowMs)
      rotations.push({ path, kind, due_time: new Date(dueMs).toISOString(), cause: describeCause() });
  };
  if (from === '')
    report(
      { path: 'sys/key-status', kind: 'rotation', dueMs: getKeyringDueMs(node) },
      () => "see keyring-not-rotated in the leader's log",
    );
  const start = Buffer.from(from, 'base64url').toString().split('\n');
  let count = 0;
  for await (const { position, rotation } of examineNamespaces(node.runtime, start)) {
    if (++count > limit) return { data: { rotations, next: Buffer.from(position.join('\n')).toString('base64url') } };
    if (rotation !== undefined) report(rotation, () => describeDelay(node.runtime, rotation));
  }
  return { data: { rotations, next: '' } };
}

function getKeyringDueMs({ sealController: { barrier } }: RotationContext): number {
  const { state } = barrier;
  if (state.state === 'sealed') return Infinity;
  const { isEnabled, intervalSeconds } = state.configuration.rotation;
  const createdMs = state.keyring.versions().at(-1)?.createdMs ?? Infinity;
  return isEnabled && intervalSeconds > 0 ? createdMs + intervalSeconds * 1_000 : Infinity;
}

function describeDelay(runtime: MountRouter, { job, findRecordedCause }: Rotation): string {
  const state = runtime.state(internalMountId);
  if (getJobRunTime(state, job) === undefined) return 'no attempt is scheduled';
  const isExternal = findEngineForScheduledJob(runtime, job.mount)?.engine.isSelfContained !== true;
  if (isExternal && !runtime.areExternalCallsAllowed())
    return 'it is paused until an operator runs lockstep lease resume';
  return findDeferral(state, job)?.cause ?? findRecordedCause() ?? 'the leader has not completed it yet';
}

async function* examineNamespaces(runtime: MountRouter, start: readonly string[]): AsyncGenerator<Examined> {
  const [first = '', ...rest] = start;
  if (first === '') yield* examineMounts(runtime, rootScope, ['', ...rest]);
  const prefix = namespaceRecordKey('');
  for await (const key of scanKeys(runtime.state(clusterMounts.namespace), prefix, prefix + first)) {
    const id = NamespaceId(key.slice(prefix.length));
    const scope = isNamespaceLive(runtime, id) ? findScope(runtime, id) : undefined;
    if (scope === undefined) yield { position: [id] };
    else yield* examineMounts(runtime, scope, id === first ? start : [id]);
  }
}

async function* examineMounts(runtime: MountRouter, scope: Scope, start: readonly string[]): AsyncGenerator<Examined> {
  const [namespace = '', firstMount = '', firstKey = ''] = start;
  const builtIn = runtime.features.mounts.filter(({ engine }) => engine.timers?.some((rule) => rule.rotationPath));
  const mounted = readMountTable(runtime.state(scope.mounts.system)).mounts.filter(({ isClosing }) => !isClosing);
  const ids = new Set([...builtIn.map(({ id }) => getMountInNamespace(id, scope.id)), ...mounted.map(({ id }) => id)]);
  for (const id of [...ids].filter((each) => each >= firstMount).sort()) {
    const from = id === firstMount ? firstKey : '';
    if (from === '') yield { position: [namespace, id] };
    const mount = findEngineForScheduledJob(runtime, id);
    if (mount === undefined) continue;
    const state = runtime.state(mount.view.id);
    const rules = mount.engine.timers ?? [];
    const firstRule = rules.findIndex(({ prefix }) => from.startsWith(prefix));
    for (const rule of rules.slice(Math.max(0, firstRule))) {
      const { prefix, findDueMs, rotationPath, rotationKind, describeDelay: describe } = rule;
      if (findDueMs === undefined || rotationPath === undefined) continue;
      for await (const key of scanKeys(state, prefix, from.startsWith(prefix) ? from : prefix)) {
        const name = key.slice(prefix.length);
        const path = scope.path + mount.view.path + rotationPath + name;
        const dueMs = findDueMs(state, name) ?? Infinity;
        const rotation: Rotation = {
          path,
          kind: rotationKind ?? 'rotation',
          dueMs,
          job: { mount: id, key },
          findRecordedCause: () => describe?.(state, name),
        };
        yield { position: [namespace, id, key], rotation };
      }
    }
  }
}
