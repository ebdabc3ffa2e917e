// Derives a transaction's expectations from the keys that were read to decide it (optimistic concurrency control).
import type { Decision, Expectation } from './engine.ts';
import { LockstepError } from './errors.ts';
import type { MountId } from './ids.ts';
import type { ReadableState } from './state.ts';
import type { BuiltInDecision } from './built-in-route.ts';

/** An expectation on a key of the given mount. */
export type MountExpectation = Expectation & { readonly mount: MountId };

/**
 * Maximum number of keys that a decision may depend on. Every node checks each of them when it applies the transaction.
 */
export const keysPerDecisionMax = 10_000;

/**
 * The keys that a request or job has read since its last transaction, each with its version at the first read.
 *
 * Range reads (`keys`) are not recorded, so a key that is added to a range causes no conflict. If a decision depends on
 * a whole range, apply must maintain a counter or marker key, and the handler must read that key before it lists the
 * range.
 */
export class ReadSet {
  readonly #states = new Map<MountId, TrackedState>();

  /** Returns a view of a mount's state that records its reads in this set. */
  track(mount: MountId, state: ReadableState): ReadableState {
    const known = this.#states.get(mount);
    if (known !== undefined) return known;
    const tracked = new TrackedState(state);
    this.#states.set(mount, tracked);
    return tracked;
  }

  /** Like {@link track}, but {@link ignoreConflicts} and {@link ignoreUpdates} hide no read from this set. */
  observe(mount: MountId, state: ReadableState): ReadableState {
    const { get, version, rewoundMs, keys } = this.track(mount, state);
    return { get, version, rewoundMs, keys };
  }

  /** Returns each key that was read, with its version at the first read. */
  listVersions(): readonly { readonly mount: MountId; readonly key: string; readonly version: number }[] {
    return [...this.#states].flatMap(([mount, { versions }]) =>
      [...versions].map(([key, version]) => ({ mount, key, version })),
    );
  }

  /**
   * Returns `stated` and an `unchanged` expectation for each other key that was read. Empties the set.
   * A key with a stated expectation keeps only that one, so a counter with a `below` bound may change.
   */
  take<T extends { readonly kind: string; readonly mount?: MountId; readonly key?: string }>(
    stated: readonly T[],
  ): readonly (T | MountExpectation)[] {
    for (const { mount, key } of stated)
      if (mount !== undefined && key !== undefined) this.#states.get(mount)?.versions.delete(key);
    const expects: (T | MountExpectation)[] = [...stated];
    for (const [mount, { versions, limits }] of this.#states) {
      for (const [key, version] of versions) {
        const limit = limits?.get(key);
        expects.push(
          limit === undefined ? { kind: 'unchanged', mount, key, version } : { kind: 'below', mount, key, limit },
        );
      }
      if (versions.size > 0) versions.clear();
      limits?.clear();
    }
    return expects;
  }

  /**
   * Like {@link take}, for a decision of the engine at `mount`. A decision that changes and issues nothing is a plain
   * read, and depends on no key.
   *
   * @param isRecorded - True if the server records a fact of its own for the decision, as it does for a timer.
   * @throws {LockstepError} `too-large` if the decision depends on more than {@link keysPerDecisionMax} keys.
   */
  takeForDecision(mount: MountId, decision: Decision<unknown>, isRecorded = false): readonly MountExpectation[] {
    const dependsOnReads = decision.ignoresConflicts === undefined && (isRecorded || !isPlainRead(decision));
    for (const state of this.#states.values()) {
      state.existing = undefined;
      if (!dependsOnReads) state.versions.clear();
    }
    const expects = this.take((decision.expects ?? []).map((expect) => ({ ...expect, mount })));
    if (expects.length > keysPerDecisionMax)
      throw new LockstepError(
        'too-large',
        `this request depends on ${expects.length} stored records, and the limit is ${keysPerDecisionMax}; nothing was changed, split it into smaller requests`,
      );
    return expects;
  }
}

/** Reports whether a decision changes and issues nothing. */
export function isPlainRead(decision: BuiltInDecision<unknown>): boolean {
  const { facts = [], parentFacts = [], login, lease, effect, builtIn, isUntracked } = decision;
  const hasFacts = facts.length + parentFacts.length > 0;
  return !hasFacts && (login ?? lease ?? effect ?? builtIn) === undefined && isUntracked !== true;
}

/**
 * Returns a view of `state` whose reads do not become expectations.
 *
 * @param _reason - Why the decision stays correct if the value changes before the commit.
 * @example
 * const stats = ignoreConflicts(call.state, 'the count appears only in a warning').get('stats');
 */
export function ignoreConflicts<S extends Pick<ReadableState, 'get'>>(state: S, _reason: string): S | ReadableState {
  if (state instanceof TrackedState) return state.source;
  return isDerived(state) ? state.derive(ignoreConflicts(state.base, 'as for the view')) : state;
}

/**
 * Returns a view of `state` for existence checks. A key that is absent must stay absent until the commit. A key that
 * exists may be updated or deleted, so concurrent writers of one key do not conflict.
 *
 * @param _reason - Why the decision stays correct if an existing value changes before the commit.
 */
export function ignoreUpdates(state: ReadableState, _reason: string): ReadableState {
  if (isDerived(state)) return state.derive(ignoreUpdates(state.base, 'as for the view'));
  if (!(state instanceof TrackedState)) return state;
  const version = (key: string): number => {
    const current = state.source.version(key);
    if (current === 0) return state.version(key);
    state.existing ??= new Map();
    if (!state.existing.has(key)) state.existing.set(key, current);
    return current;
  };
  return {
    get: (key) => (version(key) === 0 ? undefined : state.source.get(key)),
    version,
    rewoundMs: state.rewoundMs,
    keys: state.keys,
  };
}

interface DerivedState extends ReadableState {
  readonly base: ReadableState;
  readonly derive: (base: ReadableState) => ReadableState;
}

const isDerived = (state: object): state is DerivedState => 'derive' in state;

/** Returns the view `derive(base)`, on which {@link ignoreConflicts} and {@link ignoreUpdates} work as on `base`. */
export function deriveState(base: ReadableState, derive: DerivedState['derive']): DerivedState {
  return { ...derive(base), base, derive };
}

/**
 * Lets the counter at `key` change before the commit, if it stays below `limit`.
 * Unlike `Decision.expects`, this applies to the state of any mount.
 */
export function expectBelow(state: ReadableState, key: string, limit: number): void {
  if (!(state instanceof TrackedState)) return;
  state.version(key);
  state.limits ??= new Map();
  state.limits.set(key, Math.min(limit, state.limits.get(key) ?? limit));
}

/**
 * Returns the decision to delete records whatever they contain. It ignores conflicts, so a client that keeps updating a
 * record cannot prevent its deletion. Apply must accept the facts if the records are already gone.
 */
export function buildDeletion<const Fact>(facts: readonly Fact[]): Decision<Fact> {
  return { facts, ignoresConflicts: 'the records are deleted whatever they contain', reply: {} };
}

class TrackedState implements ReadableState {
  readonly source: ReadableState;
  readonly keys: ReadableState['keys'];
  readonly rewoundMs: ReadableState['rewoundMs'];
  readonly versions = new Map<string, number>();
  /** Versions seen through `ignoreUpdates`. They apply only if the key is later read in full, or found deleted. */
  existing: Map<string, number> | undefined;
  /** The bounds of counters, from `expectBelow`. */
  limits: Map<string, number> | undefined;

  constructor(source: ReadableState) {
    this.source = source;
    this.keys = source.keys;
    this.rewoundMs = source.rewoundMs;
  }

  readonly get = (key: string): Uint8Array | undefined => {
    this.version(key);
    return this.source.get(key);
  };

  readonly version = (key: string): number => {
    const known = this.versions.get(key);
    if (known !== undefined) return known;
    const version = this.existing?.get(key) ?? this.source.version(key);
    this.versions.set(key, version);
    return version;
  };
}
