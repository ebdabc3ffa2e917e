import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import type { RevisionSecret } from '../../apply/services/facts.generated.ts';
import { kv } from '../../engines.ts';
import type { MountRouter, StateReader } from '../../request/runtime-interfaces.ts';
import { findScope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { findItemMount } from './items.ts';

export const retainedSecretAction =
  'A rollout keeps an exposed version on the hosts of a service, or a host cannot deliver the new one. `lockstep service check` names the service. Correct what it reports. Then let the rollout finish, run `lockstep service rollout -now NAME`, or destroy that version.';

/** Selects the items of secrets of which a rollout retains an exposed version. A dismissal covers only later versions. */
export async function filterRetainedItems(
  runtime: MountRouter & StateReader,
  items: readonly ContainmentItem[],
  nowMs: number,
): Promise<ReadonlySet<ContainmentItem>> {
  const secrets = items.filter(({ kind, mount }) => kind === 'secret' && findItemMount(runtime, mount)?.engine === kv);
  const getPath = ({ mount, name }: ContainmentItem): string => {
    const moved = kv.inventory?.secrets?.followMoves(getScanState(runtime, MountId(mount)), name);
    return `${findItemMount(runtime, mount)?.path}${moved ?? name}`;
  };
  const retained = new Set<ContainmentItem>();
  for (const [id, own] of Map.groupBy(secrets, ({ namespace }) => namespace)) {
    const scope = findScope(runtime, NamespaceId(id));
    if (scope === undefined) continue;
    const byPath = Map.groupBy(own, getPath);
    for (const { secret } of await runtime.features.listRetainedSecrets(scope, nowMs, new Set(byPath.keys())))
      for (const item of byPath.get(secret.path) ?? []) if (isExposed(runtime, item, secret)) retained.add(item);
  }
  return retained;
}

function isExposed(runtime: StateReader, item: ContainmentItem, secret: RevisionSecret): boolean {
  if (secret.writtenMs <= item.blockedMs) return true;
  const state = getScanState(runtime, MountId(secret.mount));
  return item.dismissedMs === 0 && kv.inventory?.isReplaced?.(state, item.name, item.revision, secret.version) !== true;
}
