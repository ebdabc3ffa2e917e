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
      : `An exposed version may remain on ${names}. A running agent reports within a minute. Start a stopped agent, or run \`lockstep host remove\` if its host is gone. If the service is deleted, or the secret is in KV version 1, check the programs and dismiss the item.`;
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
  const secrets = items.filter(
    ({ kind, mount }) => kind === 'secret' && findItemMount(runtime, mount)?.engine.inventory?.secrets !== undefined,
  );
  const retained = new Map<ContainmentItem, Set<string>>();
  for (const [id, own] of Map.groupBy(secrets, ({ namespace }) => namespace)) {
    const scope = findScope(runtime, NamespaceId(id));
    if (scope === undefined) continue;
    const pairs = await mapYielding(own, async (item) =>
      (await listPaths(runtime, item)).map((path) => ({ item, path })),
    );
    const byPath = Map.groupBy(pairs.flat(), ({ path }) => path);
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

/** A host reports the path at which it has read the secret, even after a move. A source that still exists has its own item. */
async function listPaths(
  runtime: StateReader,
  { mount, mountPath, name }: ContainmentItem,
): Promise<readonly string[]> {
  const [state, catalog] = [getScanState(runtime, MountId(mount)), kv.inventory?.secrets];
  const moved = catalog?.followMoves(state, name) ?? name;
  const names = [name, moved];
  for await (const source of catalog?.iterateSources(state, moved) ?? [])
    if (catalog?.findSummary(state, source, 0) === undefined) names.push(source);
  const current = findItemMount(runtime, mount)?.path;
  return [...new Set([mountPath + name, ...names.map((one) => `${current}${one}`)])];
}

/** `blockedMs` is a log time. If a rewind leaves the order of the write and the block unknown, only the values decide. */
function isExposed(runtime: StateReader, item: ContainmentItem, secret: RetainedVersion): boolean {
  if (secret.writtenMs + runtime.time.offsetMs <= item.blockedMs) return true;
  if (secret.writtenMs > item.blockedMs && item.dismissedMs > 0) return false;
  const state = getScanState(runtime, MountId(item.mount));
  return kv.inventory?.isReplaced?.(state, item.name, item.revision, secret.version) !== true;
}
