import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { containPrincipal } from '../../access/containment/containment.fixture.ts';
import { findHost, HostMachine, invite, prepareForServices } from './enrolled-host.fixture.ts';

async function startPreparedNode(): Promise<TestNode> {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  await prepareForServices(node);
  return node;
}

test('a restore keeps a removal and a containment, and revives no invitation', async () => {
  const node = await startPreparedNode();
  const root = node.client;
  const removed = await HostMachine.enroll(node, 'removed');
  const stolen = await HostMachine.enroll(node, 'stolen');
  const token = await invite(node, 'web', 'pending');
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  expect((await node.call('POST', 'sys/wrapping/unwrap', { token })).status).toBe(200);
  await root.write('sys/hosts/groups/web/remove', { name: 'removed' });
  await containPrincipal(root, 'stolen');
  await root.write('sys/storage/raft/snapshot', bytes);
  expect((await removed.tryLogIn()).status).not.toBe(200);
  expect((await stolen.tryLogIn()).status).not.toBe(200);
  expect(await findHost(node, 'stolen')).toMatchObject({ state: 'contained' });
  expect((await node.call('POST', 'sys/wrapping/unwrap', { token })).status).not.toBe(200);
  node.advance(17 * 60_000);
  await expect.poll(() => findHost(node, 'pending')).toBeUndefined();
});

test('a host whose auth method was disabled is listed as revoked, and can enroll again', async () => {
  const node = await startPreparedNode();
  await HostMachine.enroll(node, 'web-1');
  await node.data('DELETE', 'sys/auth/approle');
  await node.data('POST', 'sys/auth/approle', { type: 'approle' });
  expect(await findHost(node, 'web-1')).toMatchObject({ state: 'revoked' });
  await node.data('POST', 'sys/hosts/groups/web/remove', { name: 'web-1' });
  expect((await (await HostMachine.enroll(node, 'web-1')).tryLogIn()).status).toBe(200);
});

test('a namespace with hosts and invitations can be deleted', async () => {
  const node = await startPreparedNode();
  await node.data('POST', 'sys/namespaces/team', {});
  await prepareForServices(node, 'team/');
  for (const name of ['kept', 'removed']) await node.data('POST', 'team/sys/hosts/groups/web/invite', { name });
  await node.data('POST', 'team/sys/hosts/groups/web/remove', { name: 'removed' });
  await node.data('DELETE', 'sys/namespaces/team');
  await expect.poll(async () => (await node.call('GET', 'sys/namespaces/team')).status).toBe(404);
});
