import { type IdentityFact, identityFacts, oidcGrantCodec } from '@lockstep/auth/identity/facts.generated';
import { newestFactVersion as factVersion } from '@lockstep/contract/fact-version';
import type { FactRecord } from '@lockstep/server/apply/transaction';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';
import { links } from './containment-scenario.fixture.ts';

const resources = {
  'key/provider': { algorithm: 'ES256' },
  'assignment/web': { entity_ids: 'recorded', group_ids: 'recorded' },
  'scope/web': { template: '{"a": 1}', description: 'recorded' },
  'provider/web': { issuer: 'https://lockstep.example.com', allowed_client_ids: '*', scopes_supported: 'web' },
  'client/web': { key: 'provider', assignments: 'web', redirect_uris: 'https://web.example', refresh_token_ttl: '1h' },
};

/** Writes each of the OIDC provider's resources, and deletes one. */
export const oidcProviderScenarioRequests: readonly RecordedRequest[] = [
  ...Object.entries({ ...resources, 'client/gone': { key: 'provider', client_type: 'public' } }).map(
    ([path, data]): RecordedRequest => ({ operation: 'write', path: `identity/oidc/${path}`, data }),
  ),
  { operation: 'delete', path: 'identity/oidc/client/gone' },
];

export const oidcProviderVerificationRequests: readonly RecordedRequest[] = Object.keys(resources).map((path) => ({
  operation: 'read',
  path: `identity/oidc/${path}`,
}));

const grant = { ...oidcGrantCodec.initial, provider: 'web', links, expiresMs: 2 ** 46, idTokenExpiresMs: 2 ** 46 };
const grantFacts: readonly IdentityFact[] = [
  {
    ...grant,
    type: 'oidcGrantStored',
    id: 'kept',
    entityId: 'ada',
    accessTokenHash: 'hash',
    issuedMs: 1,
    salt: 'salt',
  },
  { ...grant, type: 'oidcGrantStored', id: 'gone', entityId: 'eve' },
  { type: 'oidcGrantRemoved', id: 'gone' },
];

/** The facts of logins and timers. */
export const oidcProviderScenarioFacts: readonly FactRecord[] = grantFacts.map((fact) => ({
  mount: rootNamespaceMounts.identity,
  factVersion,
  fact: identityFacts.encode(fact),
}));
