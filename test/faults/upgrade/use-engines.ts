import assert from 'node:assert/strict';
import { isObject } from '@lockstep/contract/fields';
import type { TestNode } from '../../support/cluster/test-node.ts';

type Fields = { readonly [name: string]: unknown };
type Post = (path: string, body?: Fields) => Promise<Fields>;

/** Creates resources in each engine through one node and uses them through another, which may run a different build. */
export async function exerciseEngines(nodes: { readonly maker: TestNode; readonly user: TestNode }): Promise<void> {
  const make = postTo(nodes.maker);
  const use = postTo(nodes.user);
  const at = nodes.maker.name;
  for (const type of ['kv', 'pki', 'transit', 'ssh', 'totp']) await make(`sys/mounts/${at}/${type}`, { type });
  for (const type of ['approle', 'userpass']) await make(`sys/auth/${at}/${type}`, { type });

  await make(`${at}/kv/app`, { password: 'one' });
  await make(`sys/mounts/${at}/kv/tune`, { options: { version: '2' }, description: 'upgraded' });
  await use(`${at}/kv/data/app`, { data: { password: 'two' }, options: { cas: 1 } });
  await make(`${at}/kv/metadata/app`, { max_versions: 5, custom_metadata: { owner: 'web' } });

  await make(`${at}/pki/root/generate/internal`, { common_name: 'Root', key_type: 'ec' });
  await make(`${at}/pki/roles/web`, { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  const { serial_number } = await make(`${at}/pki/issue/web`, { common_name: 'example.com' });
  await use(`${at}/pki/revoke`, { serial_number });

  await make(`${at}/transit/keys/app`);
  await make(`${at}/transit/keys/app/rotate`);
  const { ciphertext } = await make(`${at}/transit/encrypt/app`, { plaintext: 'YQ==' });
  assert.equal((await use(`${at}/transit/decrypt/app`, { ciphertext }))['plaintext'], 'YQ==');

  await make(`${at}/ssh/config/ca`, { key_type: 'ed25519' });
  await make(`${at}/ssh/roles/web`, { key_type: 'ca', allow_user_certificates: true, allowed_users: '*' });
  await use(`${at}/ssh/issue/web`, { key_type: 'ed25519', valid_principals: 'web' });
  await make(`${at}/totp/keys/ann`, { generate: true, issuer: 'Example', account_name: 'ann' });

  await make(`sys/policies/acl/${at}`, { policy: 'path "secret/*" { capabilities = ["read"] }' });
  await make(`auth/${at}/approle/role/web`, { role_id: 'web', token_policies: at });
  const { secret_id } = await make(`auth/${at}/approle/role/web/secret-id`);
  const { client_token: token } = await use(`auth/${at}/approle/login`, { role_id: 'web', secret_id });
  await make('auth/token/renew', { token });
  await make('auth/token/revoke', { token });
  await make(`auth/token/roles/${at}`, { allowed_policies: at });
  await make(`auth/token/create/${at}`, { ttl: '1s' });
  await make(`auth/${at}/userpass/users/ann`, { password: 'correct-horse' });
  const { entity_id } = await use(`auth/${at}/userpass/login/ann`, { password: 'correct-horse' });
  await make('identity/group', { name: at, member_entity_ids: [entity_id] });
  await make(`sys/quotas/rate-limit/${at}`, { path: `${at}/kv`, rate: 100 });
}

/** Returns a function that POSTs to the node and returns the response's `auth` or `data`, or throws on failure. */
function postTo(node: TestNode): Post {
  return async (path, fields = {}) => {
    const { status, text, body } = await node.call('POST', path, { body: fields });
    assert(status < 300, `${path} on ${node.name} returns ${status} ${text}`);
    return [body['auth'], body['data']].find(isObject) ?? {};
  };
}
