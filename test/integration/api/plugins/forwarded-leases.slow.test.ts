import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { PluginDirectory, waitForPoint } from './scripted-mounts.fixture.ts';

test("a follower obtains a plugin's lease for a service or batch token, which ends with the token's role", async () => {
  using directory = new PluginDirectory();
  await using cluster = await TestCluster.start({ nodes: 2, settings: directory.settings });
  const leader = await cluster.waitForLeader();
  const follower = cluster.nodes.find((node) => node !== leader) ?? expect.unreachable();
  const plugin = await directory.mount(leader, 'acme');
  const root = follower.client;
  await root.write('sys/policies/acl/acme', { policy: 'path "acme/creds/*" { capabilities = ["create", "update"] }' });
  await root.write('sys/auth/people', { type: 'userpass' });

  for (const [index, type] of ['service', 'batch'].entries()) {
    const login = { password: 'made-up' };
    await root.write(`auth/people/users/${type}`, { ...login, token_policies: 'acme', token_type: type });
    const token: string = await root.write(`auth/people/login/${type}`, login, 'auth.client_token');
    const { status, text } = await follower.call('POST', 'acme/creds/web', { body: { ttl: 600 }, token });
    expect(status, text).toBe(200);
    await root.send('DELETE', `auth/people/users/${type}`);
    await waitForPoint(plugin, 'revoke', index + 1);
  }
});
