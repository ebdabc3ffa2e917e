import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import type { RevisionSecret } from '../../apply/services/facts.generated.ts';
import { kv } from '../../engines.ts';
import type { MountRouter, StateReader } from '../../request/runtime-interfaces.ts';
import { findScope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { findItemMount } from './items.ts';

export const retainedSecretAction =
  'A rollout keeps an exposed version on the hosts of a service. `lockstep service check` names the service. Let the rollout finish, run `lockstep service rollout -now NAME`, or destroy that version.';

/** Selects the items of secrets of which a rollout retains an exposed version. A dismissal covers only later versions. */
export async function filterRetainedItems(
  runtime: MountRouter & StateReader,
  items: readonly ContainmentItem[],
  nowMs: number,
): Promise<ReadonlySet<ContainmentItem>> {
  const toKey = ({ mount, name }: Pick<RevisionSecret, 'mount' | 'name'>): string => `${mount} ${name}`;
  const secrets = items.filter(({ kind, mount }) => kind === 'secret' && findItemMount(runtime, mount)?.engine === kv);
  const byKey = Map.groupBy(secrets, ({ mount, name }) =>
    toKey({ mount, name: kv.inventory?.secrets?.followMoves(getScanState(runtime, MountId(mount)), name) ?? name }),
  );
  const retained = new Set<ContainmentItem>();
  for (const id of new Set(secrets.map(({ namespace }) => namespace))) {
    const scope = findScope(runtime, NamespaceId(id));
    if (scope === undefined) continue;
    for (const { secret } of await runtime.features.listRetainedSecrets(scope, nowMs, (one) => byKey.has(toKey(one))))
      for (const item of byKey.get(toKey(secret)) ?? []) if (isExposed(runtime, item, secret)) retained.add(item);
  }
  return retained;
}

function isExposed(runtime: StateReader, item: ContainmentItem, secret: RevisionSecret): boolean {
  if (secret.writtenMs <= item.blockedMs) return true;
  const state = getScanState(runtime, MountId(secret.mount));
  return item.dismissedMs === 0 && kv.inventory?.isReplaced?.(state, item.name, item.revision, secret.version) !== true;
}
