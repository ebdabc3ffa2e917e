import { expect, it } from 'vitest';
import { getTokenRoleAndUser, toTokenMetadataPairs } from './token-metadata.ts';

const account = { service_account_namespace: 'shop', service_account_name: 'web' };

it.each([
  ['Kubernetes', 'shop-web', { ...account, role: 'r' }, 'shop/web'],
  ['a certificate', 'r', { cert_name: 'r', common_name: 'web.example.com' }, 'web.example.com'],
  ['a JWT that maps a service account', 'sub', { ...account, role: 'r' }, 'sub'],
  ['a JWT that maps only its name', 'sub', { service_account_name: 'web', role: 'r' }, 'sub'],
  ['a JWT that maps a certificate', 'sub', { cert_name: 'other', common_name: 'boss', role: 'r' }, 'sub'],
])('finds the role and user of a token from %s', (_name, name, metadata, user) => {
  const login = { loginMount: 'id', role: '', path: 'auth/eu/m/login', displayName: `eu/m-${name}` };
  expect(getTokenRoleAndUser({ ...login, meta: toTokenMetadataPairs(metadata) })).toEqual({ role: 'r', user });
});
