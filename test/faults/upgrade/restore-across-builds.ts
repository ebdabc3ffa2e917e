import assert from 'node:assert/strict';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { type Build, makeLeader, type ScenarioOptions } from './builds.ts';

/** Together the secrets need several entries of an archive. */
const secretCount = 8;
const filler = 'x'.repeat(300_000);

/** Checks that a snapshot from the middle of an upgrade can be restored by both builds, and a later one by neither. */
export async function restoreAcrossBuilds({ previous, current, directory, report }: ScenarioOptions): Promise<void> {
  await using cluster = await TestCluster.start({ directory, nodes: 2, hasKv: true, program: previous.program });
  const [first, second] = cluster.nodes;
  assert(first !== undefined && second !== undefined);
  for (let i = 0; i < secretCount; i++) await write(cluster, `filler/${i}`, filler);
  await write(cluster, 'a', 'saved');
  const savedByOld = await save(cluster, first);
  await restart(cluster, first, current);
  const savedByNew = await save(cluster, first);
  for (const leader of [second, first]) {
    await makeLeader(cluster, leader);
    for (const file of [savedByNew, savedByOld]) await restore(cluster, file);
  }
  report('a cluster of both builds restored the snapshots of both, under a leader of each');
  const refusal = await upload(cluster, await saveAtNewestVersion(), '-force');
  assert.match(await refusal.text(), /run an older version: node-2;/);
  await restart(cluster, first, previous);
  await restore(cluster, savedByNew);
  report('a reverted cluster restored a snapshot of the new build');
}

async function saveAtNewestVersion(): Promise<ArrayBuffer> {
  await using cluster = await TestCluster.start({ hasKv: true });
  return await save(cluster, cluster.first);
}

async function restart(cluster: TestCluster, node: TestNode, build: Build): Promise<void> {
  await node.process.stop();
  await node.open(build);
  for (const member of cluster.nodes) await member.waitUntilReady();
}

async function write(cluster: TestCluster, path: string, value: string): Promise<void> {
  const leader = await cluster.waitForLeader();
  assert.equal((await leader.call('POST', `secret/data/${path}`, { body: { data: { value } } })).status, 200);
}

async function save(cluster: TestCluster, node: TestNode): Promise<ArrayBuffer> {
  const headers = { 'X-Vault-Token': cluster.rootToken };
  const response = await fetch(`${node.http}/v1/sys/storage/raft/snapshot`, { headers });
  assert.equal(response.status, 200);
  return await response.arrayBuffer();
}

async function upload(cluster: TestCluster, body: ArrayBuffer, suffix = ''): Promise<Response> {
  const { http } = await cluster.waitForLeader();
  const headers = { 'X-Vault-Token': cluster.rootToken };
  return await fetch(`${http}/v1/sys/storage/raft/snapshot${suffix}`, { method: 'POST', headers, body });
}

/** Overwrites a secret, restores the file, and checks that every node has the saved value again. */
async function restore(cluster: TestCluster, file: ArrayBuffer): Promise<void> {
  await write(cluster, 'a', 'later');
  const response = await upload(cluster, file);
  assert.equal(response.status, 200, await response.text());
  for (const node of cluster.nodes) assert.match((await node.call('GET', 'secret/data/a')).text, /"value":"saved"/);
}
