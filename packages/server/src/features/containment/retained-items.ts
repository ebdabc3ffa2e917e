import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { RevisionSecret } from '../../apply/services/facts.generated.ts';
import { kv } from '../../engines.ts';
import type { MountRouter, StateReader } from '../../request/runtime-interfaces.ts';
import { findScope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { findItemMount } from './items.ts';

export const retainedSecretAction =
  'A rollout keeps an exposed version on the hosts of a service, or a host cannot deliver the new one. `lockstep service check` names the service. Correct what it reports. Then let the rollout finish, run `lockstep service rollout -now NAME`, or destroy that version. Start a stopped agent, or run `lockstep host remove`; `lockstep host list -format=json` shows what each host has retained.';

/** Selects the items of secrets of which a rollout retains an exposed version. A dismissal covers only later versions and undeclared paths. */
export async function filterRetainedItems(
  runtime: MountRouter & StateReader,
  items: readonly ContainmentItem[],
  nowMs: number,
): Promise<ReadonlySet<ContainmentItem>> {
  const secrets = items.filter(({ kind, mount }) => kind === 'secret' && findItemMount(runtime, mount)?.engine === kv);
  // A host reports the path at which it has read the secret, even after a move.
  const listPaths = (item: ContainmentItem) => {
    const { mount, name } = item;
    const moved = kv.inventory?.secrets?.followMoves(getScanState(runtime, MountId(mount)), name) ?? name;
    return [...new Set([name, moved])].map((one) => ({ item, path: `${findItemMount(runtime, mount)?.path}${one}` }));
  };
  const retained = new Set<ContainmentItem>();
  for (const [id, own] of Map.groupBy(secrets, ({ namespace }) => namespace)) {
    const scope = findScope(runtime, NamespaceId(id));
    if (scope === undefined) continue;
    const byPath = Map.groupBy(own.flatMap(listPaths), ({ path }) => path);
    const found = await runtime.features.listRetainedSecrets(scope, nowMs, new Set(byPath.keys()));
    await mapYielding(found, ({ secret, isUndeclared = false }) => {
      for (const { item } of byPath.get(secret.path) ?? [])
        if (!(isUndeclared && item.dismissedMs > 0) && isExposed(runtime, item, secret)) retained.add(item);
    });
  }
  return retained;
}

function isExposed(runtime: StateReader, item: ContainmentItem, secret: RevisionSecret): boolean {
  if (secret.writtenMs <= item.blockedMs) return true;
  const state = getScanState(runtime, MountId(secret.mount));
  return item.dismissedMs === 0 && kv.inventory?.isReplaced?.(state, item.name, item.revision, secret.version) !== true;
}
