import { MountId } from '@lockstep/contract/ids';
import { MemoryState } from '@lockstep/contract/memory-state';
import { ReadSet } from '@lockstep/contract/read-set';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { leaseKey } from '@lockstep/engine-system/leases/keys';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { childTokensPrefix, revokedTokenCleanupStorageKey, tokenStorageKey } from '@lockstep/auth/token/keys';
import { expect, test } from 'vitest';
import type { FactRecord, TransactionExpectation } from '../../../../apply/transaction.ts';
import { keysPerExpirySweepMax } from '../../../../limits.ts';
import { sweepTokenChildrenAndLeases } from '../../../api/cleanup/sweep-token-dependents.ts';
import { examineLostTransaction, isCleanupTransaction } from './lost-transaction.ts';
import { leasesFeature } from '../../../api/leases/feature.ts';

const record = (mount: string, fact: Uint8Array): FactRecord => ({ mount: MountId(mount), factVersion: 6, fact });
const unchanged = (mount: string, key: string): TransactionExpectation => ({
  kind: 'unchanged',
  mount: MountId(mount),
  key,
  version: 1,
});
const token = record('token', tokenFacts.encode({ type: 'tokenRevoked', id: 't', orphansChildren: false }));
const cleanedUp = record('token', tokenFacts.encode({ type: 'dependentsCleanedUp', ids: ['t'] }));
const lease = record('ns.lease', leaseFacts.encode({ type: 'leaseRevocationsStarted', ids: ['l'] }));
const sameToken = unchanged('token', tokenStorageKey('t'));

test.each<readonly [string, FactRecord[], TransactionExpectation[], boolean]>([
  ['the expiry of a token', [token], [sameToken], true],
  ['the expiry of a lease', [lease], [unchanged('ns.lease', leaseKey('l'))], true],
  ['the cleanup after a token', [cleanedUp, lease], [], true],
  ['an unconditional revocation', [lease], [], false],
  ['a revocation by a client', [token], [sameToken, { kind: 'token-alive', tokenId: 't' }], false],
  ['a revocation that read a policy', [token], [sameToken, unchanged('policy', 'admin')], false],
])('classifies %s', (_name, facts, expects, expected) => {
  expect(isCleanupTransaction({ facts, expects, idempotency: undefined, restoredIndex: 0 })).toBe(expected);
});

test('classifies the first of several cleanup batches after one token', async () => {
  const state = new MemoryState();
  const children = Array.from({ length: keysPerExpirySweepMax + 1 }, (_, at) => `${childTokensPrefix('t')}${at}`);
  state.transact(1, ({ put }) => {
    for (const key of [revokedTokenCleanupStorageKey('t'), ...children]) put(key, new Uint8Array());
  });
  const { facts, next } = await sweepTokenChildrenAndLeases({ state: () => state.readable, factVersion: 6 }, undefined);
  expect(next).toBeDefined();
  expect(isCleanupTransaction({ facts, expects: [], idempotency: undefined, restoredIndex: 0 })).toBe(true);
});

test('a repeated revocation does not conflict with a renewal', () => {
  const state = new MemoryState().readable;
  const reads = new ReadSet();
  const facts = [token, { ...lease, mount: MountId('lease') }];
  const transaction = { facts, expects: [], idempotency: undefined, restoredIndex: 0 };
  expect(
    examineLostTransaction({ state: (mount) => reads.track(mount, state), features: leasesFeature }, transaction),
  ).toHaveLength(2);
  expect(reads.take([]).filter(({ mount }) => facts.some((fact) => fact.mount === mount))).toEqual([]);
});
