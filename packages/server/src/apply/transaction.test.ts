import { MountId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { decodeTransaction, encodeTransaction, type Transaction } from './transaction.ts';

const mount = MountId('m1');
const transaction: Transaction = {
  expects: [
    { kind: 'unchanged', mount, key: 'role/web', version: 2 ** 40 },
    { kind: 'absent', mount, key: 'cert/01' },
    { kind: 'below', mount, key: 'count', limit: 7 },
    { kind: 'token-alive', tokenId: 'abc' },
  ],
  facts: [{ mount, factVersion: 1, fact: Buffer.from([1, 2, 3]) }],
  idempotency: { key: 'once/x', reply: '{"data":{}}', isFromResult: false, attemptNumber: 2, supersedesVersion: 9 },
  restoredIndex: 2 ** 41,
  decidedMs: 2 ** 42,
};

test('a transaction survives an encoding round trip', () => {
  const decoded = decodeTransaction(encodeTransaction(transaction));
  expect({ ...decoded, facts: decoded.facts.map((fact) => ({ ...fact, fact: Buffer.from(fact.fact) })) }).toEqual(
    transaction,
  );
});

test('a transaction without an idempotency key has no idempotency record', () => {
  expect(decodeTransaction(encodeTransaction({ ...transaction, idempotency: undefined })).idempotency).toBeUndefined();
});

test('rejects an expectation of an unknown kind', () => {
  // Field 1 (`expects`, length-delimited) contains field 1 (`kind`, varint) with the value 99.
  expect(() => decodeTransaction(Buffer.from([0x0a, 0x02, 0x08, 99]))).toThrow(/an expectation of the unknown kind 99/);
});

test.each([[Buffer.from([0x0a])], [Buffer.from([0x0a, 0x05, 0x08])], [Buffer.from([0xff, 0xff, 0xff])]])(
  'rejects truncated or malformed bytes %s',
  (bytes) => {
    expect(() => decodeTransaction(bytes)).toThrow();
  },
);
