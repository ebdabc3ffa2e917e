import type { PkiFact } from '@lockstep/engine-pki/facts.generated';
import { links } from './containment-scenario.fixture.ts';

/**
 * Name of the ACME directory in this scenario. The test node cannot serve ACME clients, so the scenario writes the ACME
 * state changes directly to the log.
 */
const directory = 'acme';
const config = {
  isEnabled: true,
  allowedIssuers: ['*'],
  allowedRoles: ['web'],
  allowsRoleExtKeyUsage: false,
  defaultPolicy: 'role:web',
  dnsResolver: '',
  eabPolicy: 'new-account-required',
  challengeNetworks: ['10.0.0.0/8'],
  nonceKey: Buffer.alloc(32, 1),
  ttlSecondsMax: 86_400,
  permittedRanges: ['10.1.0.0/16'],
  excludedRanges: ['10.1.0.1'],
};
const binding = { links, key: Buffer.alloc(32, 2), createdMs: 1, directory };
const account = {
  links,
  jwk: '{"crv":"P-256","kty":"EC","x":"AA","y":"AA"}',
  contacts: ['mailto:operations@example.com'],
  status: 'valid',
  createdMs: 2,
  directory,
  binding: 'used',
  thumbprint: 'recorded',
};
const order = {
  accountId: 'account',
  identifiers: ['dns:d.example.com'],
  authorizationIds: ['authorization'],
  expiresMs: 86_400_000,
  serial: '',
  directory,
  createdMs: 3,
  deleteAtMs: 3_600_000,
};
const authorization = {
  accountId: 'account',
  identifier: 'dns:d.example.com',
  isWildcard: false,
  status: 'pending',
  expiresMs: 86_400_000,
  token: 'token',
  challenge: '',
  attempts: 0,
  validatedMs: undefined,
  errorType: '',
  errorDetail: '',
};

export const acmeScenarioFacts: readonly PkiFact[] = [
  { type: 'acmeConfigured', config },
  { type: 'acmeBindingCreated', id: 'used', binding },
  { type: 'acmeBindingCreated', id: 'unused', binding },
  { type: 'acmeBindingDeleted', id: 'unused' },
  { type: 'acmeNonceConsumed', nonce: 'first', hour: 1 },
  { type: 'acmeNonceConsumed', nonce: 'second', hour: 2 },
  { type: 'acmeNoncesDeleted', hour: 1, nonces: ['first'] },
  { type: 'acmeAccountChanged', id: 'account', account },
  { type: 'acmeAuthorizationChanged', id: 'authorization', authorization, nextAttemptMs: 0 },
  { type: 'acmeOrderChanged', id: 'order', order },
  { type: 'acmeOrderChanged', id: 'forgotten', order: { ...order, authorizationIds: [] } },
  { type: 'acmeOrderDeleted', id: 'forgotten' },
  { type: 'acmeAccountChanged', id: 'unused', account: { ...account, thumbprint: 'unused', binding: '' } },
  { type: 'acmeAccountsDeleted', ids: ['unused'] },
];
