import type { Engine, EngineClass } from '@lockstep/contract/engine';
import { systemEngineOf } from '@lockstep/engine-system/engine';
import type { MountId } from '@lockstep/contract/ids';
import { auditEngine } from '@lockstep/engine-system/audit/engine';
import { cubbyhole } from '@lockstep/engine-system/cubbyhole/engine';
import { forwardingEngine } from '@lockstep/engine-system/forwarding/engine';
import { leaseEngine } from '@lockstep/engine-system/leases/engine';
import { policyEngine } from '@lockstep/policy/engine';
import { applyToken } from '@lockstep/auth/token/engine';
import { identity } from '@lockstep/auth/identity/engine';
import { rootMounts } from '@lockstep/storage/mounts';
import type { ReadableState } from '@lockstep/contract/state';
import { leftMountOf, mountOf } from '@lockstep/engine-system/mount-table';
import { webhookEngine } from './webhooks/engine.ts';
import * as engines from '../engines.ts';
import { OutdatedBuild } from './outdated-build.ts';

export const registered: readonly Engine[] = Object.values(engines);

const systemEngine = systemEngineOf(registered);

/** What folds the facts of the mounts that every cluster has, by their ids. */
const fixedApply: ReadonlyMap<MountId, Pick<Engine, 'apply'>> = new Map<MountId, Pick<Engine, 'apply'>>([
  [rootMounts.token, applyToken],
  [rootMounts.policy, policyEngine],
  [rootMounts.lease, leaseEngine],
  [rootMounts.system, systemEngine],
  [rootMounts.cubbyhole, cubbyhole],
  [rootMounts.identity, identity],
  [rootMounts.audit, auditEngine],
  [rootMounts.forwarding, forwardingEngine],
  [rootMounts.event, webhookEngine],
]);

const enginesByKind: ReadonlyMap<string, Engine> = new Map(
  registered.map((engine) => [`${engine.class}/${engine.kind}`, engine]),
);

/** The engine of that class and kind that this build has. */
export function engineFor(of: { readonly class: EngineClass; readonly kind: string }): Engine | undefined {
  return enginesByKind.get(`${of.class}/${of.kind}`);
}

/**
 * What folds a mount's facts: the fixed ones by their ids, the others by their kind in the mount table. Undefined where the mount is gone.
 * Throws `OutdatedBuild` where it is there, of a kind that this build does not have: newer nodes apply its facts.
 */
export function engineOfMount(id: MountId, system: Pick<ReadableState, 'get'>): Pick<Engine, 'apply'> | undefined {
  const fixed = fixedApply.get(id);
  const mount = fixed === undefined ? (mountOf(system, id) ?? leftMountOf(system, id)) : undefined;
  if (mount === undefined) return fixed;
  const engine = engineFor(mount);
  if (engine === undefined)
    throw new OutdatedBuild(`mount "${mount.view.path}" is of the unknown kind "${mount.kind}"`);
  return engine;
}
