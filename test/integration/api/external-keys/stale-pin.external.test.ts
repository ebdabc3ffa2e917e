import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { createSoftHsm, hasSoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import { beforeEach, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { configs, readError } from './signing.fixture.ts';

beforeEach((context) => context.skip(!hasSoftHsm(), 'SoftHSM, pkcs11-tool or cc is not installed'));

const countRefusals = (node: TestNode): number => node.logged.split(/unseal-failed.*rejected the PIN/).length;
const forgetPins = (node: TestNode): void => rmSync(join(node.dataDirectory, 'rejected-pins'), { force: true });

async function openAndFailToUnseal(node: TestNode): Promise<void> {
  const before = countRefusals(node);
  await node.open();
  await node.until('a refused PIN', () => countRefusals(node) > before);
}

test("sealed nodes try the seal's stale PIN once, however they restart", async () => {
  using hsm = await createSoftHsm();
  await hsm.createKey('aes', 'AES:32');
  const seal = { type: 'pkcs11', lib: hsm.library, token_label: hsm.tokenLabel, pin: hsm.pin, key_label: 'aes' };
  await using cluster = await TestCluster.start({ nodes: 3, isInProcess: true, settings: { ...hsm.nodeConfig, seal } });
  await cluster.stop();
  await hsm.runTool('--change-pin', '--new-pin', 'canary-pin-new');
  const before = hsm.listCalls('C_Login').length;
  const countLogins = (): number => hsm.listCalls('C_Login').length - before;

  await Promise.all(cluster.nodes.map(openAndFailToUnseal));
  expect.soft(countLogins(), 'together').toBe(1);
  await cluster.first.stop();
  forgetPins(cluster.first);
  await openAndFailToUnseal(cluster.first);
  expect.soft(countLogins(), 'with a node that missed the rejection').toBe(1);
  await cluster.stop();
  for (const node of cluster.nodes.slice(1)) {
    await openAndFailToUnseal(node);
    await node.stop();
  }
  expect.soft(countLogins(), 'alone').toBe(1);

  // A member that is down does not keep the others sealed.
  for (const node of cluster.nodes) node.configure({ seal: { ...seal, pin: 'canary-pin-new' } });
  await Promise.all(cluster.nodes.slice(1).map((node) => node.start()));
  for (const node of cluster.nodes) expect(node.logged).not.toContain('hsm-login-uncoordinated');
});

test("a config's rejected PIN outlasts the leader, applies to one token, and can be forgotten", async () => {
  using hsm = await createSoftHsm();
  await hsm.createToken('other', 'canary-pin-new');
  await using cluster = await TestCluster.start({ nodes: 3, isInProcess: true, settings: hsm.nodeConfig });
  const config = { ...hsm.externalKeyConfig, pin: 'canary-pin-new' };
  const first = await cluster.waitForLeader();
  expect(await readError(first, 'POST', `${configs}/hsm`, config)).toContain('rejected the PIN');
  await first.stop();
  const second = await cluster.waitForLeader();
  expect(await readError(second, 'POST', `${configs}/hsm`, config)).toContain('rejected the PIN');
  expect(hsm.listCalls('C_Login')).toHaveLength(1);
  await second.data('POST', `${configs}/other`, { ...config, token_label: 'other' });

  await hsm.runTool('--change-pin', '--new-pin', config.pin);
  for (const node of cluster.nodes) forgetPins(node);
  // SoftHSM reads the PIN when it is initialized, which follows a fault.
  hsm.setFault('removed');
  await readError(second, 'POST', `${configs}/hsm`, config);
  hsm.setFault(undefined);
  await second.data('POST', `${configs}/hsm`, config);
});
