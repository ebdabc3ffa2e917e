import { afterAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { computePasscode, createMfaUser, type WriteAsRoot } from '../../../support/login-mfa.fixture.ts';

const cluster = await TestCluster.create({ nodes: 0 });
afterAll(() => cluster.close());

test('pending logins, used codes and lockouts hold on every node and after a leader change', async () => {
  const first = await cluster.bootstrap('node-1');
  const second = await cluster.createNode('node-2');
  await second.joinThrough(first);
  await first.until(
    'node-2 is a voter',
    async () => (await first.call('POST', 'sys/cluster/promote', { body: { node: 'node-2' } })).status < 300,
  );
  const write: WriteAsRoot = async (path, body) => (await first.call('POST', path, { body })).body;
  await write('sys/auth/userpass', { type: 'userpass' });
  const accessor = String(getAt(await first.data('GET', 'sys/auth'), 'userpass/.accessor'));
  const methodId = String(
    getAt(await write('identity/mfa/method/totp', { issuer: 'Acme', period: 600 }), 'data.method_id'),
  );
  const { url } = await createMfaUser(write, { name: 'mia', accessor, methodId });
  await write('identity/mfa/login-enforcement/all', { mfa_method_ids: [methodId], auth_method_types: 'userpass' });
  const begin = async (): Promise<unknown> =>
    getAt(await write('auth/userpass/login/mia', { password: 'pw' }), 'auth.mfa_requirement.mfa_request_id');
  const validate = async (node: TestNode, id: unknown, code: string): Promise<string> => {
    const { status, text } = await node.call('POST', 'sys/mfa/validate', {
      body: {
        mfa_request_id: id,
        mfa_payload: { [methodId]: [code] },
      },
    });
    return status === 200 ? 'token' : text;
  };
  const ids = [await begin(), await begin(), await begin()];
  await first.data('POST', 'sys/cluster/transfer', { node: 'node-2' });
  await second.until('it leads', async () => (await second.call('GET', 'sys/leader')).body['is_self'] === true);

  const code = computePasscode(url);
  const results = await Promise.all([validate(first, ids[0], code), validate(second, ids[1], code)]);
  expect(results.filter((result) => result === 'token')).toHaveLength(1);
  const guesses = [first, second].flatMap((node) => Array.from({ length: 10 }, () => validate(node, ids[2], 'wrong!')));
  expect((await Promise.all(guesses)).filter((result) => result.includes('failed to validate'))).toHaveLength(5);
  for (const node of [first, second])
    expect(await validate(node, ids[2], computePasscode(url, Date.now() + 600_000))).toContain(
      'maximum TOTP validation',
    );
});
