import { existsSync } from 'node:fs';
import { createSoftHsm, hasSoftHsm, type SoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { configs, expectToSign, mountWithKey, readError, readSignError } from './signing.fixture.ts';

const isInstalled = hasSoftHsm();
beforeEach((context) => context.skip(!isInstalled, 'SoftHSM, pkcs11-tool or cc is not installed'));

// Three node processes with a request worker each. The tests share state and run in order.
describe('external keys in a PKCS#11 token', () => {
  let hsm: SoftHsm;
  let cluster: TestCluster;
  let leader: TestNode;
  beforeAll(async () => {
    if (!isInstalled) return;
    hsm = await createSoftHsm();
    await hsm.createKey('root');
    cluster = await TestCluster.start({ nodes: 3, workers: 1, hasKv: true, settings: hsm.nodeConfig });
    leader = await cluster.waitForLeader();
    await leader.data('POST', `${configs}/hsm`, hsm.externalKeyConfig);
    await mountWithKey(leader, 'pki', 'hsm:root', { label: 'root' });
  });
  afterEach(() => hsm?.setFault(undefined));
  afterAll(async () => {
    await cluster?.close();
    hsm?.[Symbol.dispose]();
  });

  const readHealth = () => leader.data('GET', 'sys/external-keys/health');

  // The first two tests count calls, so they run before a CA signs CRLs in the background.
  test('a health check signs on every node, and repeated ones do not reach the token', async () => {
    const before = hsm.listCalls('C_Sign').length;
    const [health] = await Promise.all([readHealth(), readHealth(), readHealth()]);
    const nodes = expect.arrayContaining(cluster.nodes.map(({ name }) => name));
    expect(health).toEqual({ keys: [{ key: 'hsm:root', grants: ['pki/'], errors: [] }], nodes, failed_nodes: [] });
    const signers = hsm.listCalls('C_Sign').slice(before);
    expect([signers.length, new Set(signers).size]).toEqual([3, 3]);
  });

  test('a wrong PIN or an unsuitable key changes nothing', async () => {
    await hsm.createKey('extractable', 'EC:prime256v1', '--extractable');
    await hsm.createKey('short', 'rsa:1024');
    const before = hsm.listCalls('C_Login').length;
    const write = () =>
      readError(leader, 'POST', `${configs}/hsm`, { ...hsm.externalKeyConfig, pin: 'canary-pin-wrong' });
    for (const error of [await write(), await write()])
      expect(error).toMatch(/^400 config "hsm": token "lockstep" rejected the PIN/);
    expect(hsm.listCalls('C_Login')).toHaveLength(before + 1);
    const writeKey = (label: string) => readError(leader, 'POST', `${configs}/hsm/keys/bad`, { label });
    expect(await writeKey('extractable')).toMatch(/^400 .*CKA_EXTRACTABLE/);
    expect(await writeKey('short')).toMatch(/^400 .*at least 2048 bits/);
    expect(await leader.data('LIST', `${configs}/hsm/keys`)).toEqual({ keys: ['root'] });
    for (const node of cluster.nodes) await expectToSign(node, 'pki', 'hsm:root');
  });

  test('every node signs with a key that needs the PIN for each use', async () => {
    await hsm.createKey('piv', 'EC:prime256v1', '--always-auth');
    await mountWithKey(leader, 'piv', 'hsm:piv', { label: 'piv' });
    for (const node of cluster.nodes) await expectToSign(node, 'piv', 'hsm:piv');
    await leader.data('DELETE', 'sys/mounts/piv');
    await leader.data('DELETE', `${configs}/hsm/keys/piv`);
  });

  test.each([
    ['rsa:2048', { use_pss: true }],
    ['EC:secp521r1', {}],
    ['EC:edwards25519', {}],
  ])('signs with a key of the type %s', async (type, options) => {
    const name = type.replace(':', '-');
    await hsm.createKey(name, type);
    await mountWithKey(leader, name, `hsm:${name}`, { label: name });
    await expectToSign(leader, name, `hsm:${name}`, options);
    await leader.data('DELETE', `sys/mounts/${name}`);
    await leader.data('DELETE', `${configs}/hsm/keys/${name}`);
  });

  test.each([
    ['crash', 'crashed'],
    ['hang', 'did not answer in time'],
  ] as const)('a library with the fault %s causes no election', async (fault, message) => {
    const readTerm = async () =>
      /^lockstep_raft_term (\d+)$/m.exec((await leader.call('GET', 'sys/metrics')).text)?.[1];
    const term = await readTerm();
    hsm.setFault(fault);
    const errors = Promise.all(cluster.nodes.map((node) => readSignError(node, 'pki', 'hsm:root')));
    await leader.data('POST', 'secret/data/a', { data: { fault } });
    expect(await errors).toEqual(Array(3).fill(expect.stringMatching(new RegExp(`^503 .*${message}`))));
    expect(await readTerm()).toBe(term ?? expect.unreachable());
    hsm.setFault(undefined);
    for (const node of cluster.nodes)
      await node.until('a signature', () => expectToSign(node, 'pki', 'hsm:root').then(() => true));
  });

  test('after the PIN has changed, the cluster tries the stored one once', async () => {
    await hsm.runTool('--change-pin', '--new-pin', 'canary-pin-new');
    hsm.setFault('removed');
    for (const node of cluster.nodes) expect(await readSignError(node, 'pki', 'hsm:root')).toMatch(/^503/);
    const before = hsm.listCalls('C_Login').length;
    hsm.setFault(undefined);
    const errors = [...cluster.nodes, ...cluster.nodes].map((node) => readSignError(node, 'pki', 'hsm:root'));
    for (const error of await Promise.all(errors)) expect(error).toMatch(/^400 .*rejected the PIN/);
    expect(JSON.stringify(await readHealth()).match(/rejected the PIN/g)).toHaveLength(3);
    expect(hsm.listCalls('C_Login')).toHaveLength(before + 1);
    await leader.data('POST', `${configs}/hsm`, { ...hsm.externalKeyConfig, pin: 'canary-pin-new' });
    for (const node of cluster.nodes) await expectToSign(node, 'pki', 'hsm:root');
  });

  test('no read or log has a PIN', async () => {
    expect(await leader.data('GET', `${configs}/hsm`)).toEqual({ ...hsm.externalKeyConfig, pin: '(redacted)' });
    for (const node of cluster.nodes) expect(node.logged + node.audited).not.toContain('canary-pin');
  });

  test('a sealed node ends the process that has the PIN', async () => {
    await expectToSign(leader, 'pki', 'hsm:root');
    const pid = hsm.listCalls('C_Sign').at(-1);
    expect(existsSync(`/proc/${pid}`)).toBe(true);
    await leader.data('PUT', 'sys/seal');
    await expect.poll(() => existsSync(`/proc/${pid}`)).toBe(false);
  });
});
