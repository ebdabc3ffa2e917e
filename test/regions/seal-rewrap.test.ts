import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { envelopedRootKeyCodec } from '@lockstep/contract/log.generated';
import { type FakeAzure, startFakeAzure } from '@lockstep/seal/azure-key-vault/azure.fixture';
import { inspectSnapshotStream } from '@lockstep/storage/snapshot-archive/inspect-snapshot';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { waitUntil } from '../support/wait.ts';

// The leader uses one vault, and a learner in another region uses a copy of its key. The tests run in order.
let cluster: TestCluster;
let leader: TestNode;
let learner: TestNode;
let vault: FakeAzure;
let copy: FakeAzure;
let snapshot: Buffer;
const versions: string[] = [];

beforeAll(async () => {
  vault = await startFakeAzure({ token: 'tenant' });
  copy = await startFakeAzure({ versions: vault.versions });
  versions.push(...vault.versions.keys());
  cluster = await TestCluster.create({ isInProcess: true, regions: ['east', 'west'] });
  leader = cluster.getNode(0);
  learner = cluster.getNode(1);
  for (const node of cluster.nodes) configure(node, vault);
  await cluster.start();
  snapshot = (await leader.call('GET', 'sys/storage/raft/snapshot')).bytes;
});
afterAll(async () => {
  await cluster?.close();
  await Promise.all([vault?.close(), copy?.close()]);
});

function configure(node: TestNode, ...vaults: readonly FakeAzure[]): void {
  writeFileSync(join(node.folder, 'azure.pem'), vault.settings.caPem);
  const seal = vaults.map(({ settings }, at) => {
    const login = { tenant_id: settings.tenantId, client_id: settings.clientId, client_secret: settings.clientSecret };
    const hosts = { vault_url: settings.vaultUrl, authority_host: settings.authorityHost, ca_file: 'azure.pem' };
    return {
      type: 'azurekeyvault',
      name: at === 0 ? 'azure' : 'spare',
      key_name: settings.keyName,
      ...login,
      ...hosts,
    };
  });
  node.configure({ seal });
}

async function restart(node: TestNode, ...vaults: readonly FakeAzure[]): Promise<void> {
  await node.stop();
  configure(node, ...vaults);
  await node.start();
  await leader.waitForPeers();
}

const rotate = (): void => void versions.push(vault.rotateKey());

/** Returns the positions in `versions` of the stored wrappings. Earlier builds read only the first. */
function listStored(node = leader): readonly number[] {
  const [seal] = node.server.context.sealController.configuration?.seals ?? [];
  const first = envelopedRootKeyCodec.decode(seal?.wrappedRootKey ?? expect.unreachable());
  const all = [first, ...first.additional.map((bytes) => envelopedRootKeyCodec.decode(bytes))];
  return all.map(({ keyId }) => versions.findIndex((version) => keyId.endsWith(version)));
}

/** Runs enough of the leader's checks for a whole rewrap. Each encrypts up to three times. */
async function runChecks({ requests } = vault): Promise<void> {
  const { length } = requests;
  await waitUntil(() => {
    leader.server.context.features.wakeLeaderTasks(60_000);
    return requests.slice(length).filter((request) => request.endsWith('/wrapkey')).length >= 8;
  }, "the leader's checks");
}

async function waitUntilRewrapped(): Promise<void> {
  await waitUntil(() => {
    leader.server.context.features.wakeLeaderTasks(60_000);
    return cluster.nodes.every((node) => listStored(node).join() === `${versions.length - 1}`);
  }, 'a single wrapping with the newest version');
}

async function runDoctor(): Promise<string> {
  const env = { HOME: cluster.directory, LOCKSTEP_ADDR: leader.http, LOCKSTEP_TOKEN: cluster.rootToken };
  const { stdout } = spawn(process.execPath, [join(repositoryRoot, 'scripts/bundle/cli.cjs'), 'doctor'], { env });
  return await text(stdout);
}

test('doctor says that a rewrap is due, and then that only earlier snapshots need the old version', async () => {
  rotate();
  expect(await runDoctor()).toContain(`a rewrap is due, from key unseal/${versions[0]} to unseal/${versions[1]}`);
  await restart(learner, copy);
  await waitUntilRewrapped();
  expect(await runDoctor()).toContain(`need only key unseal/${versions[1]}, and no older version; earlier snapshots`);
  expect(leader.audited).toContain('sys/seals/azure');
  for (const { denied } of [vault, copy]) denied.add(String(versions[0]));
  await cluster.stop();
  await cluster.start();
});

test('keeps the old wrapping for a learner that cannot unwrap the new one', async () => {
  rotate();
  copy.denied.add(String(versions[2]));
  await leader.waitForPeers();
  await runChecks();
  expect(listStored()).toEqual([1, 2]);
  await restart(learner, copy);
  expect(await runDoctor()).toMatch(/a rewrap is due.*node-2: seal "azure" denied access/);
});

test('keeps up to four wrappings while a node is down, which then unseals with one that it has not seen', async () => {
  await learner.stop();
  for (let count = 0; count < 3; count++) {
    rotate();
    await runChecks();
  }
  expect(listStored()).toEqual([1, 2, 3, 4]);
  expect(await runDoctor()).toMatch(/a rewrap is due.*node-2 was not checked/);
  for (const { denied } of [vault, copy]) denied.add(String(versions[1]));
  await leader.stop();
  await leader.start();
  await restart(learner, copy);
  await waitUntilRewrapped();
});

test('does not rewrap while the nodes use different keys', async ({ onTestFinished }) => {
  const stale = await startFakeAzure({ versions: new Map(vault.versions) });
  onTestFinished(stale.close);
  await restart(learner, stale);
  rotate();
  await runChecks();
  expect(listStored()).toEqual([5]);
  expect(await runDoctor()).toContain(`node-2 uses unseal/${versions[5]}`);
  await restart(learner, copy);
});

test('an earlier snapshot names its key version, and is rewrapped after a forced restore', async () => {
  expect((await inspectSnapshotStream(Readable.from([snapshot]))).sealKeys).toEqual([`azure: unseal/${versions[0]}`]);
  const restore = async (path: string) =>
    (await leader.client.status('POST', `sys/storage/raft/${path}`, { body: snapshot })) < 300;
  expect([await restore('snapshot-force'), await restore('snapshot')]).toEqual([false, true]);
  for (const { denied } of [vault, copy]) denied.clear();
  await learner.waitUntilServing();
  expect(await restore('snapshot-force')).toBe(true);
  for (const node of cluster.nodes) await node.waitUntilServing();
  await waitUntilRewrapped();
});

test('rewraps although the old version was disabled too early', async () => {
  vault.denied.add(String(versions.at(-1)));
  rotate();
  await waitUntilRewrapped();
});

test('doctor warns of a node that unseals only through the former vault', async ({ onTestFinished }) => {
  const moved = await startFakeAzure({ versions: vault.versions, token: 'tenant' });
  onTestFinished(moved.close);
  moved.denied.add(String(versions.at(-1)));
  await restart(learner, moved);
  expect(await runDoctor()).toContain('node-2: seal "azure" denied access');
});

test('does not give the root key to a service that has never decrypted it', async ({ onTestFinished }) => {
  const staging = await startFakeAzure();
  onTestFinished(staging.close);
  for (const node of [learner, leader]) await restart(node, vault, vault);
  await leader.data('POST', 'sys/seals/spare', {});
  for (const node of [learner, leader]) await restart(node, staging, vault);
  await runChecks(staging);
  expect.soft(await runDoctor()).toContain('node-1 cannot decrypt the root key');
  await runChecks(staging);
  expect(listStored()).toEqual([versions.length - 1]);
});
