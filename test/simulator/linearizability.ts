/**
 * An operation with its call and return times, all from one clock. If `returnedAt` is undefined, the outcome is
 * unknown: the operation may take effect at any time after the call, or never.
 */
export interface HistoryOperation<Operation> {
  readonly calledAt: number;
  readonly returnedAt: number | undefined;
  readonly operation: Operation;
}

/** Sequential specification against which a history is checked. */
export interface SequentialModel<Operation, State> {
  readonly initial: State;
  /** Returns the next state, or undefined if the recorded result is impossible in `state`. */
  readonly step: (state: State, operation: Operation) => State | undefined;
  /** Returns a string that uniquely identifies the state. */
  readonly keyOf: (state: State) => string;
  /**
   * Marks operations with unknown outcomes whose relative order does not matter. They must be valid in every state, and
   * no client may have seen their effects. The search tries only one order for them.
   */
  readonly isInterchangeable?: (operation: Operation) => boolean;
  /**
   * Returns true if the operation cannot succeed in this state or any later state. Lets the linearizability search
   * backtrack early.
   */
  readonly isPast?: (state: State, operation: Operation) => boolean;
}

export type LinearizabilityVerdict<Operation> =
  | { readonly kind: 'linearizable' }
  /** No valid order exists. `stuckAt` is the operation at which the search failed. */
  | { readonly kind: 'violation'; readonly stuckAt: HistoryOperation<Operation> }
  /** The search reached `stepsMax`, so the result is inconclusive. */
  | { readonly kind: 'undecided' };

interface NumberedOperation<Operation> extends HistoryOperation<Operation> {
  readonly number: number;
}

interface Frame<State> {
  /** State before this frame's operation. */
  readonly state: State;
  readonly candidates: readonly number[];
  next: number;
  /** Index of the chosen operation, to undo when backtracking. */
  taken: number;
}

/**
 * Searches for a sequential order that respects real time and explains every result.
 *
 * Uses Wing and Gong's algorithm ("Testing and Verifying Concurrent Objects", 1993) with Lowe's memoization ("Testing
 * for linearizability", 2017). Call it once per key, since linearizability is local (Herlihy and Wing, 1990).
 *
 * @param stepsMax - Number of search steps after which the verdict is `undecided`.
 */
export function checkLinearizable<Operation, State>(
  history: readonly HistoryOperation<Operation>[],
  model: SequentialModel<Operation, State>,
  stepsMax: number,
): LinearizabilityVerdict<Operation> {
  const operations = history
    .toSorted((a, b) => a.calledAt - b.calledAt)
    .map((operation, number): NumberedOperation<Operation> => ({ ...operation, number }));
  const search = new Search(operations, model);
  return search.run(stepsMax);
}

const none: readonly never[] = [];

class Search<Operation, State> {
  readonly #operations: readonly NumberedOperation<Operation>[];
  readonly #model: SequentialModel<Operation, State>;
  /** Bit set of the operations already placed in the sequential order. */
  readonly #placed: Uint32Array;
  readonly #seen = new Set<string>();
  #remainingCount: number;
  /** Index of the first operation that is not yet linearized. */
  #firstUnplaced = 0;
  #furthest = -1;
  #stuckAt: NumberedOperation<Operation> | undefined;

  constructor(operations: readonly NumberedOperation<Operation>[], model: SequentialModel<Operation, State>) {
    this.#operations = operations;
    this.#model = model;
    this.#placed = new Uint32Array(Math.ceil(operations.length / 32));
    this.#remainingCount = operations.filter(({ returnedAt }) => returnedAt !== undefined).length;
  }

  run(stepsMax: number): LinearizabilityVerdict<Operation> {
    let state = this.#model.initial;
    const frames: Frame<State>[] = [];
    for (let steps = 0; this.#remainingCount > 0; steps++) {
      if (steps >= stepsMax) return { kind: 'undecided' };
      frames.push({ state, candidates: this.#candidates(state), next: 0, taken: -1 });
      const after = this.#advance(frames);
      if (after === undefined) return { kind: 'violation', stuckAt: this.#getFailurePoint() };
      state = after.state;
    }
    return { kind: 'linearizable' };
  }

  /**
   * Appends the next valid operation to the linearization, backtracking as needed. Returns undefined if no order is
   * left to try.
   */
  #advance(frames: Frame<State>[]): { readonly state: State } | undefined {
    for (let frame = frames.at(-1); frame !== undefined; frame = frames.at(-1)) {
      if (frame.taken >= 0) this.#undo(frame);
      while (frame.next < frame.candidates.length) {
        const candidate = frame.candidates[frame.next++] ?? 0;
        const operation = this.#operations[candidate];
        const after = operation === undefined ? undefined : this.#model.step(frame.state, operation.operation);
        if (after === undefined) continue;
        this.#place(frame, candidate);
        if (this.#isNew(after)) return { state: after };
        this.#undo(frame);
      }
      frames.pop();
    }
    return undefined;
  }

  /**
   * Returns the operations that can be linearized next, with completed operations first. An operation qualifies if it
   * started before any remaining operation finished.
   *
   * Returns an empty list if a completed operation can no longer succeed. The search then backtracks.
   */
  #candidates(state: State): readonly number[] {
    const completed: number[] = [];
    const unknown: number[] = [];
    let isAnonymousTaken = false;
    let isDeadEnd = false;
    let first: NumberedOperation<Operation> | undefined;
    let firstReturn = Number.POSITIVE_INFINITY;
    for (let index = this.#firstUnplaced; index < this.#operations.length; index++) {
      const operation = this.#operations[index];
      if (operation === undefined || this.#isPlaced(index)) continue;
      if (operation.calledAt > firstReturn) break;
      if (operation.returnedAt === undefined) {
        const isAnonymous = this.#model.isInterchangeable?.(operation.operation) ?? false;
        if (!isAnonymous || !isAnonymousTaken) unknown.push(index);
        isAnonymousTaken ||= isAnonymous;
        continue;
      }
      completed.push(index);
      isDeadEnd ||= this.#model.isPast?.(state, operation.operation) ?? false;
      if (operation.returnedAt >= firstReturn) continue;
      first = operation;
      firstReturn = operation.returnedAt;
    }
    if (first !== undefined) this.#recordFailurePoint(first);
    if (isDeadEnd) return none;
    return [...completed, ...unknown];
  }

  /** Remembers the furthest operation that the search has reached. The failure report names this operation. */
  #recordFailurePoint(operation: NumberedOperation<Operation>): void {
    const depth = operation.returnedAt ?? 0;
    if (depth <= this.#furthest) return;
    this.#furthest = depth;
    this.#stuckAt = operation;
  }

  #getFailurePoint(): NumberedOperation<Operation> {
    if (this.#stuckAt === undefined) throw new Error('the search failed without a pending operation');
    return this.#stuckAt;
  }

  #isNew(state: State): boolean {
    const key = `${this.#placedKey()};${this.#model.keyOf(state)}`;
    if (this.#seen.has(key)) return false;
    this.#seen.add(key);
    return true;
  }

  /** Encodes the set of linearized operations as a compact cache key. */
  #placedKey(): string {
    const from = this.#firstUnplaced >> 5;
    let until = this.#placed.length;
    while (until > from && this.#placed[until - 1] === 0) until--;
    return `${from},${this.#placed.subarray(from, until).join(',')}`;
  }

  #isPlaced(index: number): boolean {
    return ((this.#placed[index >> 5] ?? 0) & (1 << (index & 31))) !== 0;
  }

  #place(frame: Frame<State>, index: number): void {
    frame.taken = index;
    this.#placed[index >> 5] = (this.#placed[index >> 5] ?? 0) | (1 << (index & 31));
    if (this.#operations[index]?.returnedAt !== undefined) this.#remainingCount--;
    while (this.#isPlaced(this.#firstUnplaced)) this.#firstUnplaced++;
  }

  #undo(frame: Frame<State>): void {
    const index = frame.taken;
    frame.taken = -1;
    this.#placed[index >> 5] = (this.#placed[index >> 5] ?? 0) & ~(1 << (index & 31));
    if (this.#operations[index]?.returnedAt !== undefined) this.#remainingCount++;
    this.#firstUnplaced = Math.min(this.#firstUnplaced, index);
  }
}
