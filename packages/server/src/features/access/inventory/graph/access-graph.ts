// The graph of who logs in as whom, and of what depends on what. `request/access-edges.ts` has its types.
import { LockstepError } from '@lockstep/contract/errors';
import { renewWorkBudget, yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import {
  type AccessEdge,
  type AccessNode,
  type EdgeContext,
  type EdgeKind,
  type EdgeSupplier,
  getNodeKey,
} from '../../../../request/access-edges.ts';
import type { Requester } from '../../../../request/nested-requests.ts';
import type { EngineRunner } from '../../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../../request/scope.ts';

/** Maximum number of edges that one graph reads. */
const edgesMax = 1_000_000;

/** `from` selects the edges that start at a node, and `to` those that end there. */
type Direction = 'from' | 'to';
type EdgeIndex = Record<Direction, Map<string, AccessEdge[]>> & { readonly all: AccessEdge[] };

/**
 * Reads the edges that the features supply. It caches them, so create one graph for each report. It is not a snapshot,
 * and does no authorization.
 *
 * Each method throws `too-large` at the limit of edges, and `deadline-exceeded` once the requester's signal is aborted.
 * No method returns a partial result.
 */
export class AccessGraph implements EdgeContext {
  readonly runtime: EngineRunner;
  readonly requester: Requester;
  readonly pace: () => Promise<void>;
  readonly #results = new Map<object, Map<string, Promise<unknown>>>();
  #edgeCount = 0;

  /** @param requester - A client's call, or `{ job: { now, signal } }`. */
  constructor(runtime: EngineRunner, requester: Requester, pace: () => Promise<void> = createPacer(requester)) {
    this.runtime = runtime;
    this.requester = requester;
    this.pace = pace;
  }

  readonly readOnce: EdgeContext['readOnce'] = (read, scope) => this.#cache(read, scope, () => read(this, scope));

  /** Lists the edges that start or end at a node. */
  async listEdges(direction: Direction, node: AccessNode, kinds: readonly EdgeKind[]): Promise<readonly AccessEdge[]> {
    const edges: AccessEdge[] = [];
    for (const supplier of this.#listSuppliers(kinds)) {
      const index = supplier.list && (await this.#readIndex(supplier, node.scope));
      const direct = direction === 'from' ? supplier.listFrom?.(this, node) : [];
      for (const source of [index?.[direction].get(getNodeKey(node)), direct])
        for await (const edge of source ?? []) {
          await this.#countEdge();
          if (kinds.includes(edge.kind)) edges.push(edge);
        }
    }
    return edges;
  }

  /** Lists the `depends-on` edges of a namespace. It omits those of a supplier without `list`. */
  async listDependencies(scope: Scope): Promise<readonly AccessEdge[]> {
    const lists: AccessEdge[][] = [];
    for (const supplier of this.#listSuppliers(['depends-on']))
      lists.push((await this.#readIndex(supplier, scope)).all);
    return lists.flat().filter(({ kind }) => kind === 'depends-on');
  }

  #listSuppliers(kinds: readonly EdgeKind[]): readonly EdgeSupplier[] {
    const suppliers = this.runtime.features.edges as readonly EdgeSupplier[];
    return suppliers.filter((supplier) => supplier.kinds.some((kind) => kinds.includes(kind)));
  }

  #readIndex(supplier: EdgeSupplier, scope: Scope): Promise<EdgeIndex> {
    return this.#cache(supplier, scope, async () => {
      const index: EdgeIndex = { from: new Map(), to: new Map(), all: [] };
      for await (const edge of supplier.list?.(this, scope) ?? []) {
        await this.#countEdge();
        index.all.push(edge);
        for (const end of ['from', 'to'] as const) {
          const key = getNodeKey(edge[end]);
          if (index[end].get(key)?.push(edge) === undefined) index[end].set(key, [edge]);
        }
      }
      return index;
    });
  }

  #cache<T>(owner: object, { id }: Scope, read: () => Promise<T>): Promise<T> {
    const results = this.#results.get(owner) ?? new Map<string, Promise<unknown>>();
    if (!results.has(id)) this.#results.set(owner, results.set(id, read()));
    return results.get(id) as Promise<T>;
  }

  #countEdge(): Promise<void> {
    if (++this.#edgeCount > edgesMax)
      throw new LockstepError('too-large', `the search of the access graph exceeds ${edgesMax} edges`);
    return this.pace();
  }
}

function createPacer(requester: Requester): () => Promise<void> {
  const { signal } = 'job' in requester ? requester.job : requester;
  const pacer = { yieldedAtMs: performance.now() };
  return () => {
    if (signal.aborted) throw new LockstepError('deadline-exceeded', 'the search of the access graph was canceled');
    renewWorkBudget();
    return yieldIfTimeSliceElapsed(pacer);
  };
}
