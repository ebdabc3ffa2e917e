// Responses of Vault on which its Terraform provider depends.
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';

const node = await startTestNode();
afterAll(() => node.close());

test('enabling ACME before the cluster path is set returns the status that Terraform retries', async () => {
  await node.data('POST', 'sys/mounts/pki', { type: 'pki' });
  const enable = () => node.call('PUT', 'pki/config/acme', { body: { enabled: true } });
  expect(await enable()).toMatchObject({ status: 500, text: expect.stringContaining('config/cluster') });
  await node.data('PUT', 'pki/config/cluster', { path: `${node.http}/v1/pki` });
  expect(await enable()).toMatchObject({ status: 200 });
});

test('a GitHub mapping without policies has no value', async () => {
  await node.data('POST', 'sys/auth/github', { type: 'github' });
  for (const path of ['auth/github/map/teams/x', 'auth/github/map/users/x']) {
    await node.data('PUT', path, { key: 'x' });
    expect(await node.data('GET', path)).toEqual({ key: 'x' });
  }
});
