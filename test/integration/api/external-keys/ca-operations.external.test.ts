// A root in SoftHSM, where it meets other features of the server.
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSoftHsm, hasSoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import { beforeEach, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { enrollAppRole } from '../../../support/fleet.fixture.ts';
import { readPlaintextFromDisk } from '../../../support/plaintext-on-disk.fixture.ts';
import { containPrincipal } from '../../access/containment/containment.fixture.ts';
import { createHierarchy, grantKey, listConditions, readRootCrl } from './hierarchy.fixture.ts';

const leaf = { common_name: 'a.example.com', ttl: '1h' };
const role = { allow_any_name: true, key_type: 'ec', max_ttl: '1h' };

async function revokeNewLeaf(node: TestNode, mount: string): Promise<void> {
  const { serial_number } = await node.data('POST', `${mount}/issue/web`, leaf);
  await node.data('POST', `${mount}/revoke`, { serial_number });
}

describe('a root in an HSM', () => {
  beforeEach(({ skip }) => skip(!hasSoftHsm(), 'SoftHSM is not installed'));

  test('signs on every node with request workers, and every node serves the CRL without the HSM', async () => {
    using hsm = await createSoftHsm();
    await using cluster = await TestCluster.start({ nodes: 3, workers: 1, settings: hsm.nodeConfig });
    await createHierarchy(cluster.first, hsm);
    await cluster.first.data('POST', 'ca/roles/web', role);
    for (const node of cluster.nodes) await revokeNewLeaf(node, 'ca');
    await expect.poll(async () => (await readRootCrl(cluster.first)).entries).toHaveLength(3);
    const signCount = hsm.listCalls('C_Sign').length;
    for (const node of cluster.nodes) await Promise.all(Array.from({ length: 30 }, () => readRootCrl(node)));
    expect(hsm.listCalls('C_Sign')).toHaveLength(signCount);

    hsm.setFault('removed');
    const leader = await cluster.waitForLeader();
    await leader.process.kill();
    await cluster.waitForLeader();
    await leader.open();
    await leader.waitUntilReady();
    for (const node of cluster.nodes) expect((await readRootCrl(node)).entries).toHaveLength(3);
  });

  test("a hung HSM delays no other mount's requests or timers", async () => {
    using hsm = await createSoftHsm();
    await using cluster = await TestCluster.start({ isInProcess: true, settings: hsm.nodeConfig });
    const node = cluster.first;
    await createHierarchy(node, hsm);
    await expect.poll(() => readRootCrl(node)).toBeDefined();
    hsm.setFault('hang');
    node.advance(25 * 3_600_000);
    await expect.poll(async () => (await node.data('GET', 'spiffe/rotation'))['stage']).toBe('prepared');
    await node.data('POST', 'pki/issue/web', leaf);
    await readRootCrl(node);
    // The root's signature has not timed out yet.
    expect(await listConditions(node)).toEqual([]);
    await expect.poll(() => listConditions(node)).toEqual(['ca/rotation external-key-failing']);
  });

  test('keeps its key through a move and a restore, and no other mount can use it', async () => {
    using hsm = await createSoftHsm();
    await using cluster = await TestCluster.start({ isInProcess: true, settings: hsm.nodeConfig });
    const node = cluster.first;
    await createHierarchy(node, hsm);
    await node.data('POST', 'ca/roles/web', role);
    await node.data('POST', 'sys/remount', { from: 'ca', to: 'moved' });
    await node.data('POST', 'sys/namespaces/shop');
    for (const prefix of ['', 'shop/']) {
      await node.data('POST', `${prefix}sys/mounts/ca`, { type: 'pki' });
      const body = { common_name: 'Thief', external_key_ref: 'hsm:root-1' };
      expect((await node.call('POST', `${prefix}ca/root/generate/kms`, { body })).status).toBe(400);
    }
    await revokeNewLeaf(node, 'moved');
    await expect.poll(async () => (await readRootCrl(node, 'moved')).entries).toHaveLength(1);

    const { bytes: snapshot } = await node.call('GET', 'sys/storage/raft/snapshot');
    await node.data('DELETE', 'sys/mounts/moved');
    await node.client.write('sys/storage/raft/snapshot', snapshot);
    await expect.poll(async () => (await readRootCrl(node, 'moved')).entries).toHaveLength(1);
    await revokeNewLeaf(node, 'moved');
    await expect.poll(async () => (await readRootCrl(node, 'moved')).entries).toHaveLength(2);
  });

  test('a containment revokes a certificate while the HSM hangs, and a restore replaces the CRL', async () => {
    using hsm = await createSoftHsm();
    await using cluster = await TestCluster.start({ isInProcess: true, settings: hsm.nodeConfig });
    const node = cluster.first;
    const root = node.client;
    await createHierarchy(node, hsm);
    await root.write('ca/roles/web', role);
    await root.write('sys/auth/approle', { type: 'approle' });
    await root.write('sys/policy/web', { policy: 'path "ca/issue/web" { capabilities = ["update"] }' });
    await (await enrollAppRole(root, 'thief', 'web')).write('ca/issue/web', leaf);
    await expect.poll(() => readRootCrl(node)).toBeDefined();
    hsm.setFault('hang');
    expect.soft((await containPrincipal(root, 'thief')).revoked.certificates).toBe(1);
    hsm.setFault(undefined);
    await expect.poll(async () => (await readRootCrl(node)).entries).toHaveLength(1);

    const { signature } = await readRootCrl(node);
    await root.write('sys/storage/raft/snapshot', (await root.call('GET', 'sys/storage/raft/snapshot')).bytes);
    await expect.poll(async () => (await readRootCrl(node)).signature).not.toEqual(signature);
  });

  test("a tenant's root in another cluster's transit engine reports its outage", async () => {
    await using cluster = await TestCluster.start({ isInProcess: true });
    await using remote = await TestCluster.start({ isInProcess: true });
    const node = cluster.first;
    await remote.first.data('POST', 'sys/mounts/transit', { type: 'transit' });
    await remote.first.data('POST', 'transit/keys/root', { type: 'rsa-2048' });
    const config = 'shop/sys/external-keys/configs/remote';
    const writes = {
      'sys/namespaces/shop': {},
      'sys/config/namespace-access/shop': { allowed_addresses: [`127.0.0.1/32:${new URL(remote.first.http).port}`] },
      'shop/sys/mounts/ca': { type: 'pki' },
      [config]: { plugin: 'transit', address: remote.first.http, token: remote.rootToken },
      [`${config}/keys/root`]: { name: 'root', version: 1 },
      [`${config}/keys/root/grants/ca`]: {},
      'shop/ca/root/generate/kms': { common_name: 'Shop', external_key_ref: 'remote:root', use_pss: true },
    };
    for (const [path, body] of Object.entries(writes)) await node.data('POST', path, body);
    await expect.poll(() => readRootCrl(node, 'shop/ca')).toBeDefined();
    await remote.stop();
    node.advance(10 * 3_600_000);
    await expect.poll(() => listConditions(node)).toEqual(['shop/ca/rotation external-key-failing']);
  });

  test('the token refuses to reveal the key, and neither the state nor a log has it', async () => {
    using hsm = await createSoftHsm();
    await using cluster = await TestCluster.start({ isInProcess: true, settings: hsm.nodeConfig });
    const node = cluster.first;
    await createHierarchy(node, hsm);
    expect(await hsm.runTool('--list-objects', '--type', 'privkey')).toContain('always sensitive, never extractable');

    // Only an imported key has a value that the test can search for.
    const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const files = {
      privkey: pair.privateKey.export({ type: 'pkcs8', format: 'der' }),
      pubkey: pair.publicKey.export({ type: 'spki', format: 'der' }),
    };
    for (const [type, der] of Object.entries(files)) {
      writeFileSync(join(cluster.directory, type), der);
      await hsm.runTool(
        '--write-object',
        join(cluster.directory, type),
        '--type',
        type,
        '--label',
        'known',
        '--usage-sign',
        '--sensitive',
      );
    }
    await grantKey(node, 'known');
    await node.data('POST', 'ca/config/rotation', { next_external_key_ref: 'hsm:known' });
    for (const step of ['start', 'activate']) await node.data('POST', `ca/rotation/${step}`);
    const { private_key: exported } = await node.data('POST', 'ca/root/generate/existing', { common_name: 'Again' });
    expect(exported).toBeUndefined();
    const { config } = node;
    await node.stop();
    const { state, log } = await readPlaintextFromDisk(config);
    const everything = Buffer.concat([state, log, Buffer.from(node.logged + node.audited)]);
    const secret = Buffer.from(pair.privateKey.export({ format: 'jwk' }).d ?? '', 'base64url');
    expect([state.includes(files.pubkey), log.includes(files.pubkey)]).toEqual([true, true]);
    for (const form of [secret, secret.toString('hex'), secret.toString('base64url')])
      expect(everything.includes(form)).toBe(false);
  });
});
