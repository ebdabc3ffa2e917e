import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findMotoServerCommand, type MotoServer, startMoto } from '@lockstep/seal/aws-kms/moto.fixture';
import { type FakeAzure, startFakeAzure } from '@lockstep/seal/azure-key-vault/azure.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { JsonFields } from '../../../support/test-client.ts';

// Three node processes auto-unseal with AWS KMS and Azure Key Vault, which are shut down in turn. The tests share state
// and run in order.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-clouds-'));
let azure: FakeAzure;
/** The AWS emulator. If it is not installed, only Azure is tested. */
let moto: MotoServer | undefined;
let cluster: TestCluster;

beforeAll(async () => {
  const program = findMotoServerCommand();
  moto = program === undefined ? undefined : await startMoto(program);
  azure = await startFakeAzure();
  const seal = [...(moto === undefined ? [] : [await awsSeal(moto)]), azureSeal()];
  const init = { recovery_shares: 5, recovery_threshold: 3 };
  cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true, settings: { seal, dev: undefined }, init });
});

afterAll(async () => {
  await cluster?.close();
  await Promise.all([moto?.close(), azure?.close()]);
  rmSync(directory, { recursive: true, force: true });
});

async function awsSeal({ endpoint, createKey }: MotoServer): Promise<object> {
  const keys = { access_key: 'test', secret_key: 'canary-secret-key' };
  return { type: 'awskms', region: 'eu-central-1', endpoint, kms_key_id: await createKey(), ...keys };
}

function azureSeal(): object {
  const { vaultUrl, keyName, tenantId, clientId, clientSecret, authorityHost, caPem } = azure.settings;
  writeFileSync(join(directory, 'azure-ca.pem'), caPem);
  return {
    type: 'azurekeyvault',
    vault_url: vaultUrl,
    key_name: keyName,
    tenant_id: tenantId,
    client_id: clientId,
    client_secret: clientSecret,
    authority_host: authorityHost,
    ca_file: join(directory, 'azure-ca.pem'),
  };
}

function anyNode(): TestNode {
  return cluster.nodes[0] ?? expect.unreachable();
}

async function killAll(): Promise<void> {
  await Promise.all(cluster.nodes.map(({ process }) => process.kill()));
}

async function startAll(): Promise<void> {
  await cluster.open();
  await Promise.all(cluster.nodes.map((node) => node.waitUntilReady()));
  await cluster.waitForLeader();
}

test('init returns recovery keys, and seal-status reports the seal type', async () => {
  expect(cluster.initResponse).toMatchObject({ keys: [], keys_base64: [] });
  expect(cluster.initResponse['recovery_keys']).toHaveLength(5);
  expect((await anyNode().call('GET', 'sys/seal-status')).body).toMatchObject({
    type: moto === undefined ? 'azurekeyvault' : 'awskms',
    sealed: false,
    recovery_seal: true,
    n: 5,
    t: 3,
  });
});

test('three nodes auto-unseal after being killed together', async () => {
  const written = await anyNode().call('POST', 'secret/data/kept', { body: { data: { a: '1' } } });
  expect(written.status).toBe(200);
  await killAll();
  await startAll();
  expect((await anyNode().call('GET', 'secret/data/kept')).body).toMatchObject({
    data: { data: { a: '1' } },
  });
});

test('the nodes auto-unseal with one of the two cloud keys unavailable', async (context) => {
  if (moto === undefined) return context.skip('moto_server is not installed');
  await killAll();
  await moto.close();
  await startAll();
  expect((await anyNode().call('GET', 'secret/data/kept')).status).toBe(200);
  await callOk('DELETE', 'sys/seals/awskms');
  expect(await callOk('GET', 'sys/seals')).toMatchObject({ data: { keys: ['azurekeyvault', 'shamir'] } });
});

/** Sends a request, asserts that it succeeds and returns the body. */
async function callOk(method: string, path: string, body?: { readonly [name: string]: unknown }): Promise<JsonFields> {
  // Any node can serve the request, so use them round-robin.
  const node = cluster.nodes[requestCount++ % cluster.nodes.length] ?? expect.unreachable();
  const { status, text, body: response } = await node.call(method, path, { body });
  expect([path, status < 300 ? text.slice(0, 0) : text]).toEqual([path, '']);
  return response;
}
let requestCount = 0;

test('the keyring rotates ten times under load without failing a request', async () => {
  const controller = new AbortController();
  const statuses = new Map<number, number>();
  const load = cluster.nodes.map(async (node) => {
    for (let at = 0; !controller.signal.aborted; at++) {
      const path = `secret/data/load/${node.name}-${at % 50}`;
      for (const [method, body] of [
        ['POST', { data: { at } }],
        ['GET', undefined],
      ] as const) {
        const { status } = await node.call(method, path, { body });
        statuses.set(status, (statuses.get(status) ?? 0) + 1);
      }
    }
  });
  for (let rotation = 0; rotation < 10; rotation++) await callOk('PUT', 'sys/rotate');
  controller.abort();
  await Promise.all(load);
  expect([...statuses.keys()]).toEqual([200]);
  expect(statuses.get(200)).toBeGreaterThan(20);
  expect(await callOk('GET', 'sys/key-status')).toMatchObject({ data: { term: 11 } });
  expect(await callOk('GET', 'secret/data/kept')).toMatchObject({ data: { data: { a: '1' } } });
});

test('a quorum of recovery keys generates a root token through any node', async () => {
  const keys: readonly string[] = Object(cluster.initResponse)['recovery_keys'];
  const { nonce, otp } = await callOk('PUT', 'sys/generate-root/attempt', {});
  await callOk('PUT', 'sys/generate-root/update', { nonce, key: keys[4] });
  await callOk('PUT', 'sys/generate-root/update', { nonce, key: keys[0] });
  const done = await callOk('PUT', 'sys/generate-root/update', { nonce, key: keys[2] });
  expect(done).toMatchObject({ complete: true, progress: 3, required: 3 });
  const encoded = Buffer.from(String(done['encoded_token']), 'base64');
  const token = Buffer.from(encoded.map((byte, at) => byte ^ String(otp).charCodeAt(at))).toString();
  const { body } = await anyNode().call('GET', 'auth/token/lookup-self', { token });
  expect(body).toMatchObject({ data: { policies: ['root'] } });
});

test('a quorum of recovery keys rekeys the cluster after verification', async () => {
  const old: readonly string[] = Object(cluster.initResponse)['recovery_keys'];
  const settings = { secret_shares: 3, secret_threshold: 2, require_verification: true };
  const { nonce } = await callOk('PUT', 'sys/rekey-recovery-key/init', settings);
  for (const key of old.slice(0, 2)) await callOk('PUT', 'sys/rekey-recovery-key/update', { nonce, key });
  const created = await callOk('PUT', 'sys/rekey-recovery-key/update', { nonce, key: old[2] });
  const keys: readonly string[] = Object(created)['keys'];
  const verification = created['verification_nonce'];
  await callOk('PUT', 'sys/rekey-recovery-key/verify', { nonce: verification, key: keys[2] });
  expect(await callOk('PUT', 'sys/rekey-recovery-key/verify', { nonce: verification, key: keys[0] })).toMatchObject({
    complete: true,
  });
  expect(await callOk('GET', 'sys/seal-status')).toMatchObject({ sealed: false, n: 3, t: 2 });
  // Every node has the new keys and can decrypt the other nodes' writes.
  for (const _ of cluster.nodes) await callOk('POST', 'secret/data/after', { data: { a: '2' } });
  expect(await callOk('GET', 'secret/data/kept')).toMatchObject({ data: { data: { a: '1' } } });
  newKeys = keys;
});
let newKeys: readonly string[] = [];

test('recovery keys unseal the cluster with both cloud keys unavailable', async () => {
  await azure.close();
  await killAll();
  await cluster.open();
  for (const node of cluster.nodes) {
    await node.waitUntilResponding();
    for (const key of [newKeys[1], newKeys[2]])
      expect((await node.call('PUT', 'sys/unseal', { body: { key } })).status).toBe(200);
  }
  // Wait only after all nodes are unsealed, because a node is not ready until the leader is unsealed too.
  for (const node of cluster.nodes) await node.waitUntilReady();
  await cluster.waitForLeader();
  expect(await callOk('GET', 'secret/data/kept')).toMatchObject({ data: { data: { a: '1' } } });
});

test('seal secrets never appear in logs', () => {
  for (const { logFile } of cluster.nodes) expect(readFileSync(logFile, 'utf8')).not.toContain('canary');
});
