import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { RetainedVersion } from '@lockstep/service/retained-version';
import { kv } from '../../engines.ts';
import type { MountRouter, StateReader } from '../../request/runtime-interfaces.ts';
import { findScope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { findItemMount } from './items.ts';
import { namedHostsMax } from './limits.ts';

/** Returns the next step for a replaced secret whose exposed version `hosts` keep, or a starting host would get. */
export function formatRetainedAction(hosts: ReadonlySet<string> = new Set()): string {
  const names = [...hosts].slice(0, namedHostsMax).join(', ') + (hosts.size > namedHostsMax ? ' and others' : '');
  const cause =
    hosts.size === 0
      ? 'A rollout keeps an exposed version for starting hosts.'
      : `An exposed version may remain on ${names}. Start a stopped agent, or run \`lockstep host remove\` if its host is gone.`;
  return `${cause} Correct what \`lockstep service check\` reports. Then let the rollout finish, or run \`lockstep service rollout --now NAME\`.`;
}

/**
 * Maps the items of secrets with a retained exposed version to the names of some hosts that keep it.
 * A dismissal covers only later or unconfirmed versions, and undeclared paths.
 */
export async function findRetainedItems(
  runtime: MountRouter & StateReader,
  items: readonly ContainmentItem[],
  nowMs: number,
): Promise<ReadonlyMap<ContainmentItem, ReadonlySet<string>>> {
  const secrets = items.filter(({ kind, mount }) => kind === 'secret' && findItemMount(runtime, mount)?.engine === kv);
  // A host reports the path at which it has read the secret, even after a move of the secret or its mount.
  const listPaths = (item: ContainmentItem) => {
    const { mount, name } = item;
    const moved = kv.inventory?.secrets?.followMoves(getScanState(runtime, MountId(mount)), name) ?? name;
    const current = findItemMount(runtime, mount)?.path;
    return [...new Set([item.mountPath + name, `${current}${name}`, `${current}${moved}`])].map((path) => ({
      item,
      path,
    }));
  };
  const retained = new Map<ContainmentItem, Set<string>>();
  for (const [id, own] of Map.groupBy(secrets, ({ namespace }) => namespace)) {
    const scope = findScope(runtime, NamespaceId(id));
    if (scope === undefined) continue;
    const byPath = Map.groupBy(own.flatMap(listPaths), ({ path }) => path);
    const found = await runtime.features.listRetainedSecrets(scope, nowMs, new Set(byPath.keys()));
    await mapYielding(found, ({ secret, hosts, isDismissible = false }) => {
      for (const { item } of byPath.get(secret.path) ?? []) {
        if ((isDismissible && item.dismissedMs > 0) || !isExposed(runtime, item, secret)) continue;
        const names = retained.get(item) ?? new Set<string>();
        for (const { name } of hosts.slice(0, namedHostsMax + 1)) if (names.size <= namedHostsMax) names.add(name);
        retained.set(item, names);
      }
    });
  }
  return retained;
}

function isExposed(runtime: StateReader, item: ContainmentItem, secret: RetainedVersion): boolean {
  if (secret.writtenMs <= item.blockedMs) return true;
  const state = getScanState(runtime, MountId(item.mount));
  return item.dismissedMs === 0 && kv.inventory?.isReplaced?.(state, item.name, item.revision, secret.version) !== true;
}
