import type { SequentialObjectModel } from './history.ts';
import type { SequentialModel } from './linearizability.ts';

/** State of a versioned register. The version is 0 before the first write. */
export interface RegisterState {
  readonly version: number;
  readonly value: string;
}

/** A register operation and its result. `version` is undefined if the outcome is unknown. */
export type RegisterOperation =
  | { readonly kind: 'read'; readonly version: number; readonly value: string }
  /** An unconditional write, which increments the version. */
  | { readonly kind: 'write'; readonly value: string; readonly version: number | undefined }
  /** A write that succeeds only if the current version is `expected`. */
  | {
      readonly kind: 'check-and-set';
      readonly expected: number;
      readonly value: string;
      readonly version: number | undefined;
    }
  /** A check-and-set that failed because the current version differed. */
  | { readonly kind: 'mismatch'; readonly expected: number };

/** Sequential model of one KV version 2 secret. */
export const versionedRegisterModel: SequentialModel<RegisterOperation, RegisterState> = {
  initial: { version: 0, value: '' },
  step: (state, operation) => {
    switch (operation.kind) {
      case 'read':
        return state.version === operation.version && state.value === operation.value ? state : undefined;
      case 'mismatch':
        return state.version === operation.expected ? undefined : state;
      case 'check-and-set':
        return state.version === operation.expected ? applyWrite(state, operation) : undefined;
      case 'write':
        return applyWrite(state, operation);
      default:
        return operation satisfies never;
    }
  },
  keyOf: ({ version, value }) => `${version} ${value}`,
  isPast,
};

/** Returns true if the register's version is already too high for the operation to return its recorded result. */
function isPast(state: RegisterState, operation: RegisterOperation): boolean {
  switch (operation.kind) {
    case 'read':
      return operation.version < state.version;
    case 'write':
    case 'check-and-set':
      return operation.version !== undefined && operation.version <= state.version;
    case 'mismatch':
      return false;
    default:
      return operation satisfies never;
  }
}

function applyWrite(
  state: RegisterState,
  operation: { readonly value: string; readonly version: number | undefined },
): RegisterState | undefined {
  const version = state.version + 1;
  if (operation.version !== undefined && operation.version !== version) return undefined;
  return { version, value: operation.value };
}

export type RegisterInput =
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly value: string }
  | { readonly kind: 'check-and-set'; readonly expected: number; readonly value: string };

/** Result of a register operation. Write results omit the value, which is in the input. */
export type RegisterOutput =
  | { readonly kind: 'found'; readonly version: number; readonly value: string }
  | { readonly kind: 'written'; readonly version: number }
  | { readonly kind: 'mismatch' };

/**
 * The versioned register model for `checkHistoryLinearizability`. Every write to a register must have a unique,
 * non-empty value.
 */
export const uniqueValueRegisterModel: SequentialObjectModel<RegisterInput, RegisterOutput, RegisterState> = {
  initial: versionedRegisterModel.initial,
  keyOf: versionedRegisterModel.keyOf,
  isPast: (state, input, output) => {
    const operation = toRegisterOperation(input, output);
    return operation !== undefined && isPast(state, operation);
  },
  step: (state, input, output) => {
    if (output === undefined && input.kind === 'read') return state;
    const operation = toRegisterOperation(input, output);
    return operation === undefined ? undefined : versionedRegisterModel.step(state, operation);
  },
  unique: {
    getToken: (input) => (input.kind === 'read' ? undefined : input.value),
    getObservedWrite: (_input, output) =>
      output.kind === 'found' && output.version > 0
        ? { token: output.value, output: { kind: 'written', version: output.version } }
        : undefined,
    isUnconditional: (input) => input.kind === 'write',
  },
};

/** Combines an input and output into an operation. Returns undefined if their kinds are incompatible. */
function toRegisterOperation(input: RegisterInput, output: RegisterOutput | undefined): RegisterOperation | undefined {
  switch (output?.kind) {
    case undefined:
      return input.kind === 'read' ? undefined : { ...input, version: undefined };
    case 'found':
      return input.kind === 'read' ? { ...input, version: output.version, value: output.value } : undefined;
    case 'written':
      return input.kind === 'read' ? undefined : { ...input, version: output.version };
    case 'mismatch':
      return input.kind === 'check-and-set' ? { kind: 'mismatch', expected: input.expected } : undefined;
    default:
      return output satisfies never;
  }
}
