import { type LdapFact, ldapFacts } from '@lockstep/auth/ldap/facts.generated';
import type { JsonObject } from '@lockstep/contract/json';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

/**
 * Writes every type of state change (fact) for LDAP login and OIDC identity tokens. Changes that would need an LDAP
 * server go directly to the log through `record`.
 */
export async function runLdapScenario(
  send: (request: RecordedRequest) => Promise<{ readonly data?: JsonObject }>,
  record: (mount: string, facts: readonly Uint8Array[]) => Promise<void>,
): Promise<void> {
  const write = async (path: string, data: { readonly [name: string]: unknown }): Promise<unknown> =>
    await send({ operation: 'write', path, data });
  await write('sys/auth/ldap', { type: 'ldap' });
  await write('auth/ldap/config', {
    url: 'ldaps://ldap.example.com',
    binddn: 'cn=lockstep',
    bindpass: 'recorded',
    userdn: 'ou=people',
    groupdn: 'ou=groups',
    token_ttl: '1h',
    use_token_groups: true,
    allow_plaintext: true,
    deny_null_bind: false,
    use_pre111_group_cn_behavior: true,
    enable_samaccountname_login: true,
  });
  for (const name of ['ada', 'gone']) {
    await write(`auth/ldap/users/${name}`, { policies: 'reader', groups: 'web' });
    await write(`auth/ldap/groups/${name}`, { policies: 'reader' });
  }
  for (const kind of ['users', 'groups']) await send({ operation: 'delete', path: `auth/ldap/${kind}/gone` });
  await send({ operation: 'read', path: 'identity/oidc/.well-known/openid-configuration' });
  await write('identity/oidc/config', { issuer: 'https://lockstep.example.com' });
  for (const name of ['web', 'gone']) {
    await write(`identity/oidc/key/${name}`, { algorithm: 'ES256', allowed_client_ids: 'recorded' });
    await write(`identity/oidc/role/${name}`, { key: name, client_id: 'recorded', template: '{"a": 1}', ttl: '1h' });
  }
  for (const kind of ['role', 'key']) await send({ operation: 'delete', path: `identity/oidc/${kind}/gone` });
  const failed = { atMs: 1_770_000_000_000, threshold: 5, lockedMs: 2 ** 40, resetMs: 2 ** 40 };
  const facts: readonly LdapFact[] = [
    { type: 'loginFailed', name: 'ada', ...failed },
    { type: 'loginFailed', name: 'eve', ...failed },
    { type: 'failuresReset', name: 'eve' },
  ];
  await record(
    'auth/ldap/',
    facts.map((fact) => ldapFacts.encode(fact)),
  );
}

/**
 * Read requests for the backward compatibility test. After replaying an old Raft log, a node must return the recorded
 * responses.
 */
export const ldapScenarioVerificationRequests: readonly RecordedRequest[] = [
  'auth/ldap/config',
  'auth/ldap/users/ada',
  'auth/ldap/groups/ada',
  'identity/oidc/config',
  'identity/oidc/key/web',
  'identity/oidc/role/web',
].map((path): RecordedRequest => ({ operation: 'read', path }));
