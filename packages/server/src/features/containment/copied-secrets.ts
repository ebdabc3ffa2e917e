// Follows exposed KV secrets through moves and copies. See "Copies" in docs/design/containment.md.
import { hash } from 'node:crypto';
import { type ContainmentItem, containmentItemCodec } from '@lockstep/auth/token/facts.generated';
import { NamespaceId } from '@lockstep/contract/ids';
import type { SecretCatalog, SecretCopy } from '@lockstep/contract/inventory';
import type { ReadableState } from '@lockstep/contract/state';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import type { MountRouter, StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, type Scope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { createItem, findItemMount, isItemOpen, type ItemMount } from './items.ts';
import { copiesPerStatusMax } from './limits.ts';
import { findRetainedItems } from './retained-items.ts';

interface ExposedSecret {
  readonly item: ContainmentItem;
  readonly scope: Scope;
  readonly mount: ItemMount;
  readonly catalog: SecretCatalog;
  readonly state: ReadableState;
}

/** Yields a possible item for each copy and source of the secrets among `items`, and for their copies and sources in turn. */
export async function* scanRelatedSecrets(
  runtime: StateReader,
  items: readonly ContainmentItem[],
): AsyncGenerator<ContainmentItem> {
  const visited = new Set<string>();
  const pacer = { yieldedAtMs: performance.now() };
  for await (const secret of scanSecrets(runtime, items)) {
    const { item, catalog, state } = secret;
    const names = new Set([item.name]);
    for (const name of names) {
      if (visited.has(`${item.mount} ${name}`)) continue;
      visited.add(`${item.mount} ${name}`);
      await yieldIfTimeSliceElapsed(pacer);
      for await (const source of catalog.iterateSources(state, name)) names.add(source);
      for await (const copy of catalog.iterateCopies(state, name)) names.add(copy.name);
      if (name !== item.name && catalog.findSummary(state, name, 0) !== undefined)
        yield createItem(runtime, secret, { kind: 'secret', name, path: `data/${name}`, blockedMs: item.blockedMs });
    }
  }
}

/** Returns an item for each copy that has an exposed value now or in a rollout, unless a stored item covers it. */
export async function findLateCopies(
  runtime: MountRouter & StateReader,
  stored: readonly ContainmentItem[],
  nowMs: number,
): Promise<readonly ContainmentItem[]> {
  const byName = Map.groupBy(stored, ({ mount, name }) => `${mount} ${name}`);
  const found = new Map<string, ContainmentItem>();
  const pacer = { yieldedAtMs: performance.now() };
  const replaced: ContainmentItem[] = [];
  let count = 0;
  for await (const secret of scanSecrets(runtime, stored))
    for await (const copy of secret.catalog.iterateCopies(secret.state, secret.item.name)) {
      await yieldIfTimeSliceElapsed(pacer);
      if (++count > copiesPerStatusMax) {
        const rest = { ...createCopyItem(secret, { ...copy, name: '*' }), id: 'copies', revision: '' };
        return [...found.values(), ...(stored.some(({ id }) => id === rest.id) ? [] : [rest])];
      }
      const key = `${secret.item.mount} ${copy.name}`;
      if (found.has(key) || !isUnlisted(runtime, secret, copy, byName.get(key) ?? [])) continue;
      const item = createCopyItem(secret, copy);
      if (isItemOpen(runtime, item, 0)) found.set(key, item);
      else if (!byName.has(key)) replaced.push(item);
    }
  return [...found.values(), ...(await findRetainedItems(runtime, replaced, nowMs)).keys()];
}

function isUnlisted(
  runtime: StateReader,
  secret: ExposedSecret,
  copy: SecretCopy,
  own: readonly ContainmentItem[],
): boolean {
  // A dismissal states that the secret was safe from then on.
  if (secret.item.dismissedMs > 0 && secret.item.dismissedMs < copy.forkedMs) return false;
  const item = createCopyItem(secret, copy);
  const isCovered = own.some(
    (one) => one.id === item.id || one.dismissedMs > copy.copiedMs || isItemOpen(runtime, one, 0),
  );
  return !isCovered;
}

function createCopyItem({ item, catalog }: ExposedSecret, { name, copiedMs }: SecretCopy): ContainmentItem {
  const { kind, namespace, mount, mountPath, isCertain, blockedMs } = item;
  const id = hash('sha256', `${item.id} ${copiedMs} ${name}`).slice(0, 16);
  const own = { id, name, path: `data/${name}`, revision: catalog.toCopyRevision(item.name, item.revision) };
  return { ...containmentItemCodec.initial, kind, namespace, mount, mountPath, isCertain, blockedMs, ...own };
}

async function* scanSecrets(runtime: StateReader, items: readonly ContainmentItem[]): AsyncGenerator<ExposedSecret> {
  const pacer = { yieldedAtMs: performance.now() };
  for (const item of items.filter(({ kind }) => kind === 'secret')) {
    await yieldIfTimeSliceElapsed(pacer);
    const [scope, mount] = [findScope(runtime, NamespaceId(item.namespace)), findItemMount(runtime, item.mount)];
    const catalog = mount?.engine.inventory?.secrets;
    if (scope && mount && catalog) yield { item, scope, mount, catalog, state: getScanState(runtime, mount.id) };
  }
}
