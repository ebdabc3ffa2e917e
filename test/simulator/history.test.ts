import { expect, test } from 'vitest';
import { checkHistoryLinearizability, type ClientOperation, type SequentialObjectModel } from './history.ts';
import { type RegisterInput, type RegisterOutput, uniqueValueRegisterModel } from './versioned-register.ts';

type Input = { readonly kind: 'read' } | { readonly kind: 'write'; readonly value: string };
type Operation = ClientOperation<Input, string>;

/** Model of a register whose reads return the last written value. */
const register: SequentialObjectModel<Input, string, string> = {
  initial: '',
  step: (state, input, output) => {
    if (input.kind === 'write') return input.value;
    return output === undefined || output === state ? state : undefined;
  },
  keyOf: (state) => state,
};

function write(key: string, value: string, at: readonly [number, number?]): Operation {
  const output = at[1] === undefined ? undefined : '';
  return { client: 'writer', key, calledAt: at[0], returnedAt: at[1], input: { kind: 'write', value }, output };
}

function read(key: string, value: string, at: readonly [number, number]): Operation {
  return { client: 'reader', key, calledAt: at[0], returnedAt: at[1], input: { kind: 'read' }, output: value };
}

test('reports a stale read and its key', () => {
  const stale = read('a', '1', [6, 7]);
  const history = [write('a', '1', [0, 1]), write('a', '2', [2, 3]), read('b', '', [4, 5]), stale];
  expect(checkHistoryLinearizability(history, register)).toEqual({
    keys: 2,
    operations: 4,
    unknown: 0,
    violations: [{ key: 'a', stuckAt: stale }],
    undecided: [],
  });
});

test('checks each key independently', () => {
  const history = [write('a', '1', [0, 1]), read('b', '', [2, 3]), write('b', '1', [4, 5]), read('a', '1', [6, 7])];
  expect(checkHistoryLinearizability(history, register)).toMatchObject({ keys: 2, violations: [], undecided: [] });
});

test('lets a write with an unknown outcome appear late but never disappear', () => {
  const lost = write('a', '1', [0]);
  const seen = [lost, read('a', '', [5, 6]), read('a', '1', [100, 101])];
  expect(checkHistoryLinearizability(seen, register)).toMatchObject({ unknown: 1, violations: [] });
  const unseen = read('a', '', [102, 103]);
  expect(checkHistoryLinearizability([...seen, unseen], register).violations).toEqual([{ key: 'a', stuckAt: unseen }]);
});

test('reports a key as undecided at the step limit', () => {
  const open = Array.from({ length: 30 }, (_, n) => write('a', `${n}`, [n]));
  const { undecided } = checkHistoryLinearizability([...open, read('a', 'nobody wrote it', [100, 101])], register, 50);
  expect(undecided).toEqual(['a']);
});

type RegisterStep = ClientOperation<RegisterInput, RegisterOutput>;

/** Builds a valid history of overlapping operations in which half of the writes with lost responses took effect. */
function longHistory(count: number): readonly RegisterStep[] {
  let version = 0;
  let value = '';
  return Array.from({ length: count }, (_, n): RegisterStep => {
    const calledAt = 3 * n - ((n * 7) % 11);
    const returnedAt = 3 * n + ((n * 5) % 13);
    const at = { client: `c${n % 8}`, key: 'k', calledAt };
    if (n % 2 === 0) return { ...at, returnedAt, input: { kind: 'read' }, output: { kind: 'found', version, value } };
    const input = { kind: 'write', value: `v${n}` } as const;
    const isLost = n % 10 === 1;
    if (!isLost || n % 20 === 1) {
      version = version + 1;
      value = input.value;
    }
    return {
      ...at,
      ...(isLost
        ? { returnedAt: undefined, input, output: undefined }
        : { returnedAt, input, output: { kind: 'written', version } }),
    };
  });
}

test('decides long valid and invalid histories with 10% unknown outcomes', () => {
  const history = longHistory(3000);
  expect(checkHistoryLinearizability(history, uniqueValueRegisterModel, 20_000)).toMatchObject({
    unknown: 300,
    violations: [],
    undecided: [],
  });
  const stale: RegisterStep = {
    client: 'late',
    key: 'k',
    calledAt: 1e6,
    returnedAt: 1e6 + 1,
    input: { kind: 'read' },
    output: { kind: 'found', version: 1, value: 'v1' },
  };
  expect(checkHistoryLinearizability([...history, stale], uniqueValueRegisterModel, 500_000).violations).toEqual([
    { key: 'k', stuckAt: stale },
  ]);
});

test('rejects two observed check-and-set writes with the same expected version', () => {
  const cas = (client: string, value: string): RegisterStep => ({
    client,
    key: 'k',
    calledAt: 0,
    returnedAt: undefined,
    input: { kind: 'check-and-set', expected: 0, value },
    output: undefined,
  });
  const found = (value: string, at: number): RegisterStep => ({
    client: 'reader',
    key: 'k',
    calledAt: at,
    returnedAt: at + 1,
    input: { kind: 'read' },
    output: { kind: 'found', version: 1, value },
  });
  const both = [cas('a', 'x'), cas('b', 'y'), found('x', 2)];
  expect(checkHistoryLinearizability(both, uniqueValueRegisterModel).violations).toEqual([]);
  expect(checkHistoryLinearizability([...both, found('y', 4)], uniqueValueRegisterModel).violations).toHaveLength(1);
});

test.each<[string, RegisterInput, RegisterOutput]>([
  ['a read with a write result', { kind: 'read' }, { kind: 'written', version: 1 }],
  ['a write with a read result', { kind: 'write', value: 'x' }, { kind: 'found', version: 1, value: 'x' }],
  ['an unconditional write with a version mismatch', { kind: 'write', value: 'x' }, { kind: 'mismatch' }],
])('rejects %s', (_name, input, output) => {
  const history = [{ client: 'a', key: 'k', calledAt: 0, returnedAt: 1, input, output }];
  expect(checkHistoryLinearizability(history, uniqueValueRegisterModel).violations).toHaveLength(1);
});
