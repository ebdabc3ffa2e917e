// Kills a node after each of its calls to AWS: the call takes effect, and the node never sees the response.
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { accountArn, type AwsProxy, formatPolicy, startAwsProxy } from '../../../support/aws-proxy.fixture.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

const motoCommand = findMotoServerCommand();
let aws: AwsProxy;
let cluster: TestCluster;
let node: TestNode;

beforeEach((context) => context.skip(motoCommand === undefined, 'moto is not installed'));
beforeAll(async () => {
  if (motoCommand === undefined) return;
  cluster = await TestCluster.start();
  aws = await startAwsProxy(motoCommand);
  node = cluster.first;
  await node.data('POST', 'sys/mounts/aws', { type: 'aws' });
  await node.data('POST', 'aws/config/root', await aws.createRootConfig('lockstep'));
  const policies = { policy_arns: `${accountArn}:policy/read`, policy_document: formatPolicy() };
  await node.data('POST', 'aws/roles/user', {
    credential_type: 'iam_user',
    ...policies,
    iam_groups: 'team',
    iam_tags: 'a=b',
  });
});
afterAll(() => Promise.all(motoCommand === undefined ? [] : [aws.close(), cluster.close()]));

/**
 * Sends a request, kills the node after its call number `count`, and starts it again. Fails if there is no such call.
 */
async function crashAfter(count: number, method: string, path: string): Promise<void> {
  let seen = 0;
  const killed = Promise.withResolvers<void>();
  aws.intercept = async (_call, forward) => {
    const response = await forward();
    if (++seen !== count) return response;
    await node.process.kill();
    killed.resolve();
    return undefined;
  };
  await expect(node.call(method, path)).rejects.toThrow();
  await killed.promise;
  await node.start();
  await node.waitUntilServing();
}

async function listLeasedUsers(): Promise<readonly unknown[]> {
  const ids: readonly string[] =
    Object((await node.call('LIST', 'sys/leases/lookup/aws/creds/user')).body['data']).keys ?? [];
  const leases = await Promise.all(
    ids.map((id) => node.data('POST', 'sys/leases/lookup', { lease_id: `aws/creds/user/${id}` })),
  );
  return leases.map((lease) => lease['credential_name']);
}

const countTo = (last: number): readonly number[] => Array.from({ length: last }, (_, index) => index + 1);

test.each(countTo(6))('after a kill at call %i of a creation, the user has a lease that deletes it', async (count) => {
  await crashAfter(count, 'GET', 'aws/creds/user');
  const users = await aws.listGeneratedUsers();
  expect([users.length, await listLeasedUsers()]).toEqual([1, users]);
  await node.data('POST', 'sys/leases/revoke-prefix/aws/creds', { sync: true });
  expect(await aws.listGeneratedUsers()).toEqual([]);
});

test.each(countTo(9))('after a kill at call %i of a revocation, the node finishes it', async (count) => {
  aws.intercept = undefined;
  const { body } = await node.call('GET', 'aws/creds/user');
  await crashAfter(count, 'POST', `sys/leases/revoke/${String(body['lease_id'])}`);
  await expect.poll(aws.listGeneratedUsers).toEqual([]);
  await expect.poll(async () => (await node.call('LIST', 'sys/leases/lookup/aws/creds/user')).status).toBe(404);
});

test.each(countTo(6))(
  'after a kill at call %i of a root rotation, the mount works, and ends with one key',
  async (count) => {
    const before = await aws.listKeyIds('lockstep');
    await crashAfter(count, 'POST', 'aws/config/rotate-root');
    expect((await node.call('GET', 'aws/creds/user')).status).toBe(200);
    const { access_key: id } = await node.data('POST', 'aws/config/rotate-root');
    expect(await aws.listKeyIds('lockstep')).toEqual([id]);
    expect(before).not.toContain(id);
  },
);

test.each(countTo(5))('after a kill at call %i of a static rotation, the role serves a valid key', async (count) => {
  aws.intercept = undefined;
  const username = `static-${count}`;
  await aws.iam.createUser({ UserName: username });
  await node.data('POST', `aws/static-roles/${username}`, { username, rotation_period: '24h' });
  const readKey = () => node.data('GET', `aws/static-creds/${username}`);
  const before = await readKey();
  await crashAfter(count, 'POST', `aws/rotate-role/${username}`);
  expect(await aws.identify(await readKey())).toBeDefined();
  const { access_key: id } = await node.data('POST', `aws/rotate-role/${username}`);
  expect([await aws.listKeyIds(username), await aws.identify(before)]).toEqual([[id], undefined]);
  expect(await aws.identify(await readKey())).toBeDefined();
});
