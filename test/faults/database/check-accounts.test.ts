import { expect, test } from 'vitest';
import type { Account } from './account-load.ts';
import { differences } from './check-accounts.ts';

const account = (state: Account['state']): Account => ({
  database: 'x',
  username: 'v-a',
  password: 'p',
  leaseId: 'a',
  state,
});

test.each<[string, Account['state'], readonly string[], readonly string[], readonly string[]]>([
  ['a renewed account that is there', 'renewed', ['a'], ['v-a'], []],
  ['an account that is gone with its lease', 'brief', [], [], []],
  ['a lost renewal, either way', 'unsure', [], [], []],
  ['an account that was left behind', 'brief', [], ['v-a'], ['v-a is in the database without a lease']],
  ['an account of nobody', 'revoked', [], ['v-b'], ['v-b is in the database without a lease']],
  ['an account that was dropped too early', 'renewed', ['a'], [], ['v-a has a lease and is not in the database']],
  ['a lease that was lost', 'renewed', [], [], ['v-a was renewed for an hour, and its lease is gone']],
  ['a lease that outlives its end', 'brief', ['a'], ['v-a'], ['v-a was never renewed, and its lease is still there']],
  [
    'a lease that outlives its revocation',
    'revoked',
    ['a'],
    ['v-a'],
    ['v-a was revoked, and its lease is still there'],
  ],
  ['a lease whose answer was lost', 'revoked', ['b'], [], ['b was given to nobody and has not ended']],
])('%s', (_, state, leases, inDatabase, expected) => {
  const found = { leases: new Set(leases), inDatabase: new Set(inDatabase) };
  expect(differences([account(state)], found)).toEqual(expected);
});
