// With each result, the cache keeps the version of every key that the computation has read, including the reads that a
// transaction would ignore. Each delivery waits for all acknowledged writes, and then compares those versions. If one
// differs, or a snapshot was restored, the result is computed again. No code has to invalidate a result.
//
// A result is evicted after 10 to 20 minutes without a use, so the results of removed hosts and replaced tokens do not
// fill the node's memory.
import type { MountId } from '@lockstep/contract/ids';
import { ReadSet } from '@lockstep/contract/read-set';
import { createLruCache, type LruCache } from '@lockstep/net/lru-cache';
import type { Runtime } from '../../../request/runtime/runtime.ts';

/** Results in each cache of a node: the logins of 1,500 hosts with ten services each, in about 40 MB. */
const cachedResultsMax = 15_000;
/** A result that depends on more keys, such as the login of an entity in hundreds of groups, is not kept. */
const dependenciesPerResultMax = 200;
/** Keys that the results in one cache can share as their dependencies. */
const cachedDependenciesMax = 20_000;

export interface Cacheable {
  /** False if the result can change without a write, for example when an access grant ends. */
  readonly isReusable: boolean;
}

/** A result, and the state from which it was computed. */
export interface Computed<T> {
  readonly value: T;
  readonly dependencies: readonly Dependency[];
  readonly restoredIndex: number;
}

/** A key that a computation has read, with its version. */
interface Dependency {
  readonly mount: MountId;
  readonly key: string;
  readonly version: number;
  /** The last applied index at which the key is known to have that version. */
  confirmedIndex: number;
}

interface KeptResult<T> extends Computed<T> {
  /** True if the result was not used since the last call of `evictIdle`. */
  isIdle: boolean;
}

type StateSource = Pick<Runtime, 'state' | 'observeReads' | 'appliedIndex' | 'restoredIndex' | 'addCache'>;

/**
 * Keeps the result of a computation while every key that it has read is unchanged. Each use of a result compares the
 * versions of those keys, so a kept result reflects a write as soon as a new one would. Errors are not kept.
 */
export class ResultCache<T extends Cacheable> {
  readonly #runtime: StateSource;
  readonly #results: LruCache<KeptResult<T>> = createLruCache(cachedResultsMax);
  /** The results depend mostly on the same keys. Sharing those saves most of the memory and of the comparisons. */
  readonly #dependencies: LruCache<Dependency> = createLruCache(cachedDependenciesMax);
  /** The applied index at the last call of `evictIdle`. */
  #evictionIndex = 0;

  constructor(runtime: StateSource) {
    this.#runtime = runtime;
    runtime.addCache(this);
  }

  /**
   * Returns the kept result for `key` if it is current, and otherwise that of `compute`.
   *
   * @param key - Must identify every input of `compute` other than the replicated state.
   * @param compute - Must read the state through the runtime, and not through a view that it has obtained earlier.
   */
  get(key: string, compute: () => T): Computed<T> {
    const kept = this.#results.get(key);
    if (kept !== undefined && this.isCurrent(kept)) {
      kept.isIdle = false;
      return kept;
    }
    this.#results.delete(key);
    const reads = new ReadSet();
    const value = this.#runtime.observeReads(reads, compute);
    const dependencies = reads.listVersions().map((read) => this.#share(read));
    const computed = { value, dependencies, restoredIndex: this.#runtime.restoredIndex, isIdle: false };
    if (value.isReusable && dependencies.length <= dependenciesPerResultMax) this.#results.set(key, computed);
    return computed;
  }

  /** Reports whether every key that a result depends on is unchanged. */
  isCurrent({ dependencies, restoredIndex }: Computed<T>): boolean {
    const runtime = this.#runtime;
    const { appliedIndex } = runtime;
    if (restoredIndex !== runtime.restoredIndex) return false;
    for (const dependency of dependencies) {
      if (dependency.confirmedIndex === appliedIndex) continue;
      if (runtime.state(dependency.mount).version(dependency.key) !== dependency.version) return false;
      dependency.confirmedIndex = appliedIndex;
    }
    return true;
  }

  /** Evicts the results that were not used since the previous call, such as those of removed hosts. */
  evictIdle(): void {
    for (const [key, kept] of this.#results.entries()) {
      if (kept.isIdle) this.#results.delete(key);
      kept.isIdle = true;
    }
    // Each use of a result confirms its dependencies, so no remaining result has one of these.
    for (const [id, { confirmedIndex }] of this.#dependencies.entries())
      if (confirmedIndex < this.#evictionIndex) this.#dependencies.delete(id);
    this.#evictionIndex = this.#runtime.appliedIndex;
  }

  #share({ mount, key, version }: Omit<Dependency, 'confirmedIndex'>): Dependency {
    const { appliedIndex } = this.#runtime;
    const id = `${mount} ${version} ${key}`;
    const known = this.#dependencies.get(id);
    const dependency = known ?? { mount, key, version, confirmedIndex: appliedIndex };
    dependency.confirmedIndex = appliedIndex;
    if (known === undefined) this.#dependencies.set(id, dependency);
    return dependency;
  }
}
