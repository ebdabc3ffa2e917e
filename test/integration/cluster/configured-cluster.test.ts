import { join } from 'node:path';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { adminCall } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { NodeProcess } from '@lockstep/dev-cluster/node-process';
import { encodeTransaction } from '@lockstep/server/apply/transaction';
import { rootMounts } from '@lockstep/storage/mounts';
import { KeptNodes } from '../../support/kept-nodes.fixture.ts';
import { Thief } from './thief.fixture.ts';

// A fourth node joins a statically configured three-node cluster with a token, then an original node leaves.
const cluster = new KeptNodes();
const withinMs = 240_000;
const askEveryMs = 50;
let files: ClusterFiles;
let old: readonly NodeProcess[] = [];

async function call(
  at: number,
  method: string,
  path: string,
  body?: { readonly [name: string]: unknown },
): Promise<{ readonly [name: string]: unknown }> {
  const token = cluster.rootToken === '' ? {} : { token: cluster.rootToken };
  const address = files.nodes[at]?.http ?? '';
  const answer = await adminCall({ address, caFile: files.caFile, method, path, ...token, ...(body && { body }) });
  if (answer.status > 204) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
  return typeof answer.body['data'] === 'object' ? { ...answer.body['data'] } : answer.body;
}

async function until<T>(ask: () => Promise<T | undefined>): Promise<T> {
  for (
    const deadline = performance.now() + withinMs / 3;
    ;
    await new Promise((resolve) => setTimeout(resolve, askEveryMs))
  ) {
    const found = await ask().catch((error: unknown) => {
      if (performance.now() > deadline) throw error;
    });
    if (found !== undefined) return found;
    if (performance.now() > deadline) throw new Error('timed out waiting for the condition');
  }
}

beforeAll(async () => {
  const directory = join(cluster.directory, 'configured');
  files = await openClusterFiles({ directory, nodes: 3, basePort: anyBasePort(), plainHttp: false });
  old = files.nodes.map(
    ({ configFile, name }) => new NodeProcess({ configFile, logFile: join(directory, `${name}.log`) }),
  );
  for (const node of old) node.start();
  cluster.rootToken = await until(async () => {
    const leading = await Promise.all([0, 1, 2].map(async (at) => (await call(at, 'GET', 'sys/leader'))['is_self']));
    const leader = leading.indexOf(true);
    return leader < 0 ? undefined : String((await call(leader, 'PUT', 'sys/init', {}))['root_token']);
  });
  await until(async () => (await Promise.all([0, 1, 2].map((at) => call(at, 'GET', 'sys/mounts')))).length);
}, withinMs);
afterAll(async () => {
  await Promise.all(old.map((node) => node.kill()));
  await cluster.close();
}, withinMs);

test('an attacker with a stopped node\'s disk cannot write', {
  timeout: withinMs,
}, async () => {
  const policy = 'path "*" { capabilities = ["read"] }';
  await old[2]?.stop();
  const thief = await Thief.with(files.nodes[2]?.configFile ?? '');
  try {
    const fact = policyFacts.encode({ type: 'policyWritten', name: 'default', text: policy });
    const written = { mount: rootMounts.policy, factVersion: newestFactVersion, fact };
    const transaction = { expects: [], facts: [written], idempotency: undefined, restoredIndex: 0 };
    await until(async () => {
      thief.say({ kind: 'propose', from: thief.id, id: 1, transactions: [encodeTransaction(transaction)] });
      return thief.refusedBy.size === 2 || undefined;
    });
    expect(thief.heard.filter((said) => said.kind === 'proposed' && said.outcome.kind === 'appended')).toEqual([]);
    expect((await call(0, 'GET', 'sys/policies/acl/default'))['policy']).not.toBe(policy);
  } finally {
    await thief.stop();
    old[2]?.start();
  }
  await until(async () => (await call(2, 'POST', 'sys/policies/acl/after', { policy })) || undefined);
});

test('a node joins a statically configured cluster with a token, becomes a voter and replaces a member', {
  timeout: withinMs,
}, async () => {
  const newcomer = await cluster.make('node-4');
  newcomer.configure({ seal: { type: 'static', key_file: join(files.directory, 'seal.key') } });
  const { token } = await call(1, 'POST', 'sys/cluster/invite', {});
  newcomer.startWith(String(token));
  await newcomer.untilServing();
  await newcomer.untilVoter(newcomer);
  expect(await call(0, 'POST', 'sys/cluster/leave', { dry_run: true })).toMatchObject({
    allowed: true,
    after: { quorum: 2, failures_tolerated: 1 },
  });
  await call(0, 'POST', 'sys/cluster/leave', {});
  await until(async () => (await newcomer.membersSeen()).length === 3 || undefined);
  await old[0]?.stop();
  // With another node stopped, the quorum depends on the new node.
  await old[1]?.stop();
  await newcomer.until('it writes', async () => {
    const written = await newcomer.call('POST', 'sys/policies/acl/written', {
      policy: 'path "a" { capabilities = ["read"] }',
    });
    return written.status === 204;
  });
  expect(await newcomer.membersSeen()).toEqual(['node-2 voter', 'node-3 voter', 'node-4 voter']);
});
