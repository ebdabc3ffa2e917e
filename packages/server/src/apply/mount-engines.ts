import type { Engine, EngineClass } from '@lockstep/contract/engine';
import { createSystemEngine } from '@lockstep/engine-system/engine';
import { MountId, splitMountId } from '@lockstep/contract/ids';
import { auditEngine } from '@lockstep/engine-system/audit/engine';
import { cubbyhole } from '@lockstep/engine-system/cubbyhole/engine';
import { forwardingEngine } from '@lockstep/engine-system/forwarding/engine';
import { leaseEngine } from '@lockstep/engine-system/leases/engine';
import { policyEngine } from '@lockstep/policy/engine';
import { tokenFactApplier } from '@lockstep/auth/token/engine';
import { identity } from '@lockstep/auth/identity/engine';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { ReadableState } from '@lockstep/contract/state';
import { findRecentlyDisabledMount, findMountById } from '@lockstep/engine-system/mount-table';
import { namespaceEngine } from '@lockstep/engine-system/namespaces/engine';
import { pluginEngines } from './plugins/engine.ts';
import { serviceEngine } from './services/engine.ts';
import { historyEngine } from './history/engine.ts';
import { usesEngine } from './inventory/engine.ts';
import { webhookEngine } from './webhooks/engine.ts';
import * as engines from '../engines.ts';
import { OutdatedBuildError } from './outdated-build.ts';

type FactApplier = Pick<Engine, 'apply' | 'decodeFact'>;

export const registeredEngines: readonly Engine[] = Object.values(engines);

/** The engines that a mount can have. Only the system engine decides that a plugin serves a mount. */
export const mountableEngines: readonly Engine[] = [
  ...registeredEngines,
  pluginEngines.secret.token,
  pluginEngines.auth.token,
];

const systemEngine = createSystemEngine(registeredEngines);

/** Engines that apply the facts of the built-in mounts, keyed by their IDs in the root namespace. */
export const builtInEngines: ReadonlyMap<MountId, FactApplier> = new Map<MountId, FactApplier>([
  [rootNamespaceMounts.token, tokenFactApplier],
  [rootNamespaceMounts.policy, policyEngine],
  [rootNamespaceMounts.lease, leaseEngine],
  [rootNamespaceMounts.system, systemEngine],
  [rootNamespaceMounts.cubbyhole, cubbyhole],
  [rootNamespaceMounts.identity, identity],
  [rootNamespaceMounts.service, serviceEngine],
  [rootNamespaceMounts.history, historyEngine],
  [rootNamespaceMounts.audit, auditEngine],
  [rootNamespaceMounts.forwarding, forwardingEngine],
  [rootNamespaceMounts.event, webhookEngine],
  [rootNamespaceMounts.namespace, namespaceEngine],
  [rootNamespaceMounts.uses, usesEngine],
]);

const enginesByKind: ReadonlyMap<string, Engine> = new Map(
  mountableEngines.map((engine) => [`${engine.class}/${engine.kind}`, engine]),
);

/** Returns the registered engine with the given class and kind, if any. */
export function findEngine(mount: { readonly class: EngineClass; readonly kind: string }): Engine | undefined {
  return enginesByKind.get(`${mount.class}/${mount.kind}`);
}

/**
 * Returns the engine that applies a mount's facts, or undefined if the mount no longer exists. Built-in mounts are
 * resolved by ID, others by their kind in the mount table.
 *
 * @param system - The state of the system mount of the mount's namespace.
 * @throws {OutdatedBuildError} if this build lacks the engine, since skipping its facts would diverge from newer nodes.
 */
export function findEngineForMountId(
  id: MountId,
  system: Pick<ReadableState, 'get' | 'rewoundMs'>,
): FactApplier | undefined {
  const fixed = builtInEngines.get(MountId(splitMountId(id).localId));
  const mount = fixed === undefined ? (findMountById(system, id) ?? findRecentlyDisabledMount(system, id)) : undefined;
  if (mount === undefined) return fixed;
  const engine = findEngine(mount);
  if (engine === undefined)
    throw new OutdatedBuildError(`mount "${mount.view.path}" is of the unknown kind "${mount.kind}"`);
  return engine;
}
