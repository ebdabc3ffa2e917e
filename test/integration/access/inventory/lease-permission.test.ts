// The leases whose requests the API of a built-in engine cannot produce. sources.test.ts has the others.
import { readTokenRecordByValue, type Token } from '@lockstep/auth/token/lookup';
import { Secret } from '@lockstep/contract/secret';
import { hasLostPermission } from '@lockstep/server/features/access/sources/lease-permission';
import { sourceVaultTokenIdPrefix } from '@lockstep/server/request/authorize/source-vault-identity';
import { rootScope } from '@lockstep/server/request/scope';
import { clusterMounts } from '@lockstep/storage/mounts';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { rule, writePolicy } from './reports.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());

async function createToken(policy: string): Promise<Token> {
  await writePolicy(node.client, 'holder', policy);
  const { token } = await node.client.obtainToken('auth/token/create', { policies: 'holder' });
  return readTokenRecordByValue(node.runtime.state(clusterMounts.token), Secret.fromText(token))!;
}

const isLost = (token: Token): boolean =>
  hasLostPermission(node.runtime, { token, holder: token, scope: rootScope, path: 'plugin/creds/a' }, Date.now());

test.each([
  ['plugin/creds/a', 'patch', false],
  ['plugin/creds/a', 'delete', false],
  // The path of a list request has a final slash, and that of its lease has none.
  ['plugin/creds/a/', 'list', false],
  ['plugin/creds/a/*', 'list', false],
  ['plugin/creds/a/*', 'read', true],
  ['plugin/creds/a', 'sudo', true],
  ['plugin/creds/a', 'deny', true],
  ['plugin/creds/b', 'patch', true],
])("a rule for %s with only %s ends a plugin's lease: %s", async (path, capability, expected) => {
  expect(isLost(await createToken(rule(path, capability)))).toBe(expected);
});

test('keeps the lease of a token of the source Vault, whose entity the lease does not record', async () => {
  const token = await createToken(rule('plugin/creds/{{identity.entity.name}}', 'read'));
  expect([isLost(token), isLost({ ...token, id: `${sourceVaultTokenIdPrefix}a` })]).toEqual([true, false]);
});
