import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { afterAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

const cluster = await TestCluster.create({ nodes: 0 });
afterAll(() => cluster.close());

/** Starts a write and holds its body back. The returned function sends the body and resolves with the status. */
async function beginWrite(node: TestNode, key: string): Promise<() => Promise<unknown>> {
  const sent = request(`${node.http}/v1/load/${key}`, {
    method: 'POST',
    ca: readFileSync(node.caFile),
    headers: { 'X-Vault-Token': cluster.rootToken, Expect: '100-continue' },
    agent: false,
  });
  const status = once(sent, 'response').then(([response]) => response.resume().statusCode, String);
  await once(sent, 'continue');
  return async () => {
    sent.end('{"a":"b"}');
    return await status;
  };
}

test('on SIGTERM a leader under load transfers leadership, then finishes its requests', async () => {
  const leader = await cluster.bootstrap('node-1');
  const followers = [await cluster.createNode('node-2'), await cluster.createNode('node-3')] as const;
  await Promise.all(followers.map((node) => node.joinThrough(leader)));
  for (const node of followers) await node.waitUntilVoter(leader);
  await leader.data('POST', 'sys/mounts/load', { type: 'kv' });
  const isLeader = async (node: TestNode): Promise<boolean> =>
    (await node.call('GET', 'sys/leader')).body['is_self'] === true;
  await leader.until('it leads', async () => {
    if (await isLeader(leader)) return true;
    await leader.call('POST', 'sys/cluster/transfer', { body: { node: leader.name } });
    return false;
  });

  const written: string[] = [];
  const refused: string[] = [];
  const load = new AbortController();
  const writers = [...followers, ...followers, ...followers, ...followers].map(async (node, writer) => {
    for (let n = 0; !load.signal.aborted; n++) {
      const { status, text } = await node.call('POST', `load/${writer}-${n}`, { body: { a: 'b' } });
      if (status === 204) written.push(`${writer}-${n}`);
      else refused.push(text);
    }
  });
  const [survivor] = followers;
  const waitForWrites = (count: number): Promise<true> => survivor.until('writes', async () => written.length >= count);
  await waitForWrites(50);

  const finishWrite = await beginWrite(leader, 'slow');
  const stopped = leader.process.stop();
  await survivor.until('a follower leads', async () => (await Promise.all(followers.map(isLeader))).includes(true));
  const slowStatus = await finishWrite();
  await stopped;
  await waitForWrites(written.length + 50);
  load.abort();
  await Promise.all(writers);

  expect({ slowStatus, refused }).toEqual({ slowStatus: 204, refused: [] });
  expect((await survivor.data('GET', 'load/?list=true'))['keys']).toEqual([...written, 'slow'].toSorted());
});
