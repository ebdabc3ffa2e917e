import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { type ReadableState, memoizeParser } from '@lockstep/contract/state';
import { mapYielding, yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { childNameCountKey, childNamespaceKey, childNamespacePrefix, namespaceRecordKey } from './keys.ts';
import { isNamespaceName } from './namespace-name.ts';
import { namespacesPerListMax } from './limits.ts';
import { type Namespace, namespaceCodec } from './facts.generated.ts';

type PointState = Pick<ReadableState, 'get'>;

const parseNamespace = memoizeParser(namespaceCodec.decode);

/** Returns a namespace's record, even while it is being deleted. The root namespace has none. */
export function readNamespace(state: PointState, id: string): Namespace | undefined {
  const stored = state.get(namespaceRecordKey(id));
  return stored === undefined ? undefined : parseNamespace(stored);
}

/** Returns the child whose name equals `name` when case is ignored. */
export function findChildIgnoringCase(state: PointState, parentId: string, name: string): Namespace | undefined {
  if (!isNamespaceName(name)) return undefined;
  const id = state.get(childNamespaceKey(parentId, name));
  return id === undefined ? undefined : readNamespace(state, Buffer.from(id).toString());
}

/** Returns the child with exactly this name. Other spellings do not match, because policies would tell them apart. */
export function findChildNamespace(state: PointState, parentId: string, name: string): Namespace | undefined {
  const child = findChildIgnoringCase(state, parentId, name);
  return child?.name === name ? child : undefined;
}

/** Lists one page of a namespace's children, ordered by their lower-case names. */
export async function listChildNamespaces(
  state: ReadableState,
  parentId: string,
  { after, limit }: PageRequest = { after: '', limit: 0 },
): Promise<readonly Namespace[]> {
  if (state.get(childNameCountKey(parentId)) === undefined) return [];
  const page = { after: after.toLowerCase().replace(/\/$/, ''), limit };
  const names = await listPage(state, childNamespacePrefix(parentId), page, namespacesPerListMax);
  const children = await mapYielding(names, (name) => findChildIgnoringCase(state, parentId, name));
  return children.filter((child) => child !== undefined);
}

/** Lists descendants breadth first. Stops, with a partial list, once it has more than `limit`. */
export async function listDescendantNamespaces(
  state: ReadableState,
  id: string,
  limit: number,
): Promise<readonly Namespace[]> {
  const found = [...(await listChildNamespaces(state, id))];
  const pacer = { yieldedAtMs: performance.now() };
  // The loop also visits the elements that it appends.
  for (const parent of found) {
    if (found.length > limit) break;
    await yieldIfTimeSliceElapsed(pacer);
    for (const child of await listChildNamespaces(state, parent.id)) found.push(child);
  }
  return found;
}
