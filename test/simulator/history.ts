import { checkLinearizable, type HistoryOperation, type SequentialModel } from './linearizability.ts';
import { linearizabilityStepsMax } from './limits.ts';

/** One client operation on the object named by `key`. `client` is used only in reports. */
export interface ClientOperation<Input, Output> {
  readonly client: string;
  readonly key: string;
  readonly calledAt: number;
  /** Response time. Undefined if the outcome is unknown: the operation may take effect at any later time, or never. */
  readonly returnedAt: number | undefined;
  readonly input: Input;
  /** The result, or undefined if unknown. Omit operations that definitely failed from the history. */
  readonly output: Output | undefined;
}

/** Sequential specification of an object. */
export interface SequentialObjectModel<Input, Output, State> {
  readonly initial: State;
  /** Returns the next state, or undefined if `output` is impossible in `state`. An unknown output fits every state. */
  readonly step: (state: State, input: Input, output: Output | undefined) => State | undefined;
  /** Returns a string that uniquely identifies the state. */
  readonly keyOf: (state: State) => string;
  /**
   * Returns true if the operation cannot succeed in this state or any later state. Lets the linearizability search
   * backtrack early.
   */
  readonly isPast?: (state: State, input: Input, output: Output | undefined) => boolean;
  /** Speeds up the search if every write to a key has a unique value. */
  readonly unique?: LinearizabilitySearchHints<Input, Output>;
}

export interface LinearizabilitySearchHints<Input, Output> {
  /** Returns the unique value that the operation writes, or undefined if it is not a write. */
  readonly getToken: (input: Input) => string | undefined;
  /** Identifies the write whose value a read returned. Returns that write's unique value and its inferred result. */
  readonly getObservedWrite: (
    input: Input,
    output: Output,
  ) => { readonly token: string; readonly output: Output } | undefined;
  /** Returns true if the operation succeeds in every state. */
  readonly isUnconditional: (input: Input) => boolean;
}

export interface LinearizabilityReport<Input, Output> {
  readonly keys: number;
  readonly operations: number;
  readonly unknown: number;
  /** Keys that are not linearizable, each with the operation at which the search failed. */
  readonly violations: readonly { readonly key: string; readonly stuckAt: ClientOperation<Input, Output> }[];
  /** Keys whose search reached the step limit. Tests must treat these as failures. */
  readonly undecided: readonly string[];
}

/**
 * Checks a history for linearizability one key at a time, which suffices because linearizability is a local property
 * (Herlihy and Wing, 1990).
 *
 * @param stepsMax - Maximum search steps per key.
 */
export function checkHistoryLinearizability<Input, Output, State>(
  history: readonly ClientOperation<Input, Output>[],
  model: SequentialObjectModel<Input, Output, State>,
  stepsMax: number = linearizabilityStepsMax,
): LinearizabilityReport<Input, Output> {
  const violations: { key: string; stuckAt: ClientOperation<Input, Output> }[] = [];
  const undecided: string[] = [];
  const { unique, isPast } = model;
  const sequential: SequentialModel<ClientOperation<Input, Output>, State> = {
    initial: model.initial,
    step: (state, { input, output }) => model.step(state, input, output),
    keyOf: model.keyOf,
    isPast: (state, { input, output }) => isPast?.(state, input, output) ?? false,
    // The search can try unconditional writes with unknown outcomes in any one order, because no client read their
    // values. `resolveObservedWrites` has already marked the writes that were read as completed.
    isInterchangeable: ({ input }) => unique?.getToken(input) !== undefined && unique.isUnconditional(input),
  };
  const byKey = Map.groupBy(history, (operation) => operation.key);
  for (const [key, operations] of byKey) {
    const settled = unique === undefined ? operations : resolveObservedWrites(operations, unique);
    const verdict = checkLinearizable(settled.map(toHistoryOperation), sequential, stepsMax);
    if (verdict.kind === 'violation') violations.push({ key, stuckAt: verdict.stuckAt.operation });
    else if (verdict.kind === 'undecided') undecided.push(key);
  }
  const unknown = history.filter(({ returnedAt }) => returnedAt === undefined).length;
  return { keys: byKey.size, operations: history.length, unknown, violations, undecided };
}

/**
 * Marks a write with an unknown outcome as completed if a read returned its value. Its completion time is when the
 * first such read returned.
 */
function resolveObservedWrites<Input, Output>(
  operations: readonly ClientOperation<Input, Output>[],
  unique: LinearizabilitySearchHints<Input, Output>,
): readonly ClientOperation<Input, Output>[] {
  const seen = new Map<string, { readonly returnedAt: number; readonly output: Output }>();
  for (const { input, output, returnedAt } of operations) {
    if (output === undefined || returnedAt === undefined) continue;
    const observed = unique.getObservedWrite(input, output);
    if (observed === undefined) continue;
    const before = seen.get(observed.token);
    if (before === undefined || returnedAt < before.returnedAt)
      seen.set(observed.token, { returnedAt, output: observed.output });
  }
  return operations.map((operation) => {
    if (operation.returnedAt !== undefined) return operation;
    const token = unique.getToken(operation.input);
    const existing = token === undefined ? undefined : seen.get(token);
    return existing === undefined ? operation : { ...operation, ...existing };
  });
}

function toHistoryOperation<Input, Output>(
  operation: ClientOperation<Input, Output>,
): HistoryOperation<ClientOperation<Input, Output>> {
  const { calledAt, returnedAt } = operation;
  return { calledAt, returnedAt, operation };
}
