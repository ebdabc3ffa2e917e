import { expect, test } from 'vitest';
import type { LeasedDatabaseAccount } from './account-load.ts';
import { findAccountMismatches } from './check-accounts.ts';

const account = (state: LeasedDatabaseAccount['state']): LeasedDatabaseAccount => ({
  database: 'x',
  username: 'v-a',
  password: 'p',
  leaseId: 'a',
  state,
});

test.each<[string, LeasedDatabaseAccount['state'], readonly string[], readonly string[], readonly string[]]>([
  ['accepts a renewed account that still exists', 'renewed', ['a'], ['v-a'], []],
  ['accepts an account that was dropped when its lease expired', 'unrenewed', [], [], []],
  ['accepts a missing account after a renewal with unknown outcome', 'unknown', [], [], []],
  ['reports an account that outlives its lease', 'unrenewed', [], ['v-a'], ['v-a is in the database without a lease']],
  ['reports an unknown account', 'revoked', [], ['v-b'], ['v-b is in the database without a lease']],
  [
    'reports an account that was dropped too early',
    'renewed',
    ['a'],
    [],
    ['v-a has a lease and is not in the database'],
  ],
  ['reports a lost lease', 'renewed', [], [], ['v-a was renewed for an hour, and its lease is gone']],
  [
    'reports a lease that outlives its TTL',
    'unrenewed',
    ['a'],
    ['v-a'],
    ['v-a was never renewed, and its lease is still there'],
  ],
  [
    'reports a lease that outlives its revocation',
    'revoked',
    ['a'],
    ['v-a'],
    ['v-a was revoked, and its lease is still there'],
  ],
  [
    'reports an unexpired lease that no client received',
    'revoked',
    ['b'],
    [],
    ['b was never received by a client and has not expired'],
  ],
])('%s', (_, state, leases, inDatabase, expected) => {
  const found = { leases: new Set(leases), inDatabase: new Set(inDatabase) };
  expect(findAccountMismatches([account(state)], found)).toEqual(expected);
});
