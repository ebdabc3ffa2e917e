import assert from 'node:assert/strict';
import { isObject } from '@lockstep/contract/fields';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';

/** Creates a namespace with a secret and a token. Asserts that on every node, the token works there and only there. */
export async function exerciseNamespaces(cluster: TestCluster): Promise<void> {
  const leader = await cluster.waitForLeader();
  const write = async (path: string, body: { readonly [name: string]: unknown }): Promise<unknown> => {
    const response = await leader.call('POST', path, { body });
    assert(response.status < 300, `${path}: ${response.text}`);
    return response.body['auth'];
  };
  await write('sys/namespaces/team', {});
  await write('team/sys/mounts/apps', { type: 'kv' });
  await write('team/apps/db', { password: 'one' });
  await write('team/sys/policies/acl/reader', { policy: 'path "*" { capabilities = ["read"] }' });
  const auth = await write('team/auth/token/create', { policies: ['reader'] });
  assert(isObject(auth));
  const headers = { 'X-Vault-Token': String(auth['client_token']) };
  for (const { http } of cluster.nodes) {
    assert.match(await (await fetch(`${http}/v1/team/apps/db`, { headers })).text(), /"password":"one"/);
    assert.equal((await fetch(`${http}/v1/sys/mounts`, { headers })).status, 403);
  }
}
