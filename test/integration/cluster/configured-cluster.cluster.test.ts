import { join } from 'node:path';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { nextBasePort } from '../../support/cluster/ports.ts';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { NodeProcess } from '@lockstep/dev-cluster/node-process';
import { encodeTransaction } from '@lockstep/server/apply/transaction';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { NodeImpersonator } from './node-impersonator.fixture.ts';

// A fourth node joins a statically configured three-node cluster with a token, then an original node leaves.
const cluster = await TestCluster.create({ nodes: 0 });
const timeoutMs = 240_000;
const pollIntervalMs = 50;
let files: ClusterFiles;
let originalNodes: readonly NodeProcess[] = [];

async function call(
  index: number,
  method: string,
  path: string,
  body?: { readonly [name: string]: unknown },
): Promise<{ readonly [name: string]: unknown }> {
  const token = cluster.rootToken === '' ? {} : { token: cluster.rootToken };
  const address = files.nodes[index]?.http ?? '';
  const response = await sendAdminRequest({
    address,
    caFile: files.caFile,
    method,
    path,
    ...token,
    ...(body && { body }),
  });
  if (response.status > 204) throw new Error(`${method} ${path}: ${response.status} ${response.text}`);
  return typeof response.body['data'] === 'object' ? { ...response.body['data'] } : response.body;
}

async function until<T>(probe: () => Promise<T | undefined>): Promise<T> {
  for (
    const deadline = performance.now() + timeoutMs / 3;
    ;
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs))
  ) {
    const found = await probe().catch((error: unknown) => {
      if (performance.now() > deadline) throw error;
    });
    if (found !== undefined) return found;
    if (performance.now() > deadline) throw new Error('timed out waiting for the condition');
  }
}

beforeAll(async () => {
  const directory = join(cluster.directory, 'configured');
  files = await openClusterFiles({ directory, nodes: 3, basePort: nextBasePort(), plainHttp: false });
  originalNodes = files.nodes.map(
    ({ configFile, name }) => new NodeProcess({ configFile, logFile: join(directory, `${name}.log`) }),
  );
  for (const node of originalNodes) node.start();
  cluster.rootToken = await until(async () => {
    const leading = await Promise.all(
      [0, 1, 2].map(async (index) => (await call(index, 'GET', 'sys/leader'))['is_self']),
    );
    const leader = leading.indexOf(true);
    return leader < 0 ? undefined : String((await call(leader, 'PUT', 'sys/init', {}))['root_token']);
  });
  await until(async () => (await Promise.all([0, 1, 2].map((index) => call(index, 'GET', 'sys/mounts')))).length);
}, timeoutMs);
afterAll(async () => {
  await Promise.all(originalNodes.map((node) => node.kill()));
  await cluster.close();
}, timeoutMs);

test("an attacker with a stopped node's disk cannot write", {
  timeout: timeoutMs,
}, async () => {
  const policy = 'path "*" { capabilities = ["read"] }';
  await originalNodes[2]?.stop();
  const attacker = await NodeImpersonator.open(files.nodes[2]?.configFile ?? '');
  try {
    const fact = policyFacts.encode({ type: 'policyWritten', allowsSlashes: false, name: 'default', text: policy });
    const written = { mount: rootNamespaceMounts.policy, factVersion: newestFactVersion, fact };
    const transaction = { expects: [], facts: [written], idempotency: undefined, restoredIndex: 0 };
    await until(async () => {
      attacker.broadcast({ kind: 'propose', from: attacker.id, id: 1, transactions: [encodeTransaction(transaction)] });
      return attacker.refusedBy.size === 2 || undefined;
    });
    expect(
      attacker.received.filter((message) => message.kind === 'proposed' && message.outcome.kind === 'appended'),
    ).toEqual([]);
    expect((await call(0, 'GET', 'sys/policies/acl/default'))['policy']).not.toBe(policy);
  } finally {
    await attacker.stop();
    originalNodes[2]?.start();
  }
  await until(async () => (await call(2, 'POST', 'sys/policies/acl/after', { policy })) || undefined);
});

test('a node joins a statically configured cluster with a token, becomes a voter and replaces a member', {
  timeout: timeoutMs,
}, async () => {
  const joiningNode = await cluster.createNode('node-4');
  joiningNode.configure({ seal: { type: 'static', key_file: join(files.directory, 'seal.key') } });
  const { token } = await call(1, 'POST', 'sys/cluster/invite', {});
  await joiningNode.startWithToken(String(token));
  await joiningNode.waitUntilServing();
  await joiningNode.waitUntilVoter(joiningNode);
  expect(await call(0, 'POST', 'sys/cluster/leave', { dry_run: true })).toMatchObject({
    allowed: true,
    after: { quorum: 2, failures_tolerated: 1 },
  });
  await call(0, 'POST', 'sys/cluster/leave', {});
  await until(async () => (await joiningNode.listMembers()).length === 3 || undefined);
  await originalNodes[0]?.stop();
  // With another node stopped, the quorum depends on the new node.
  await originalNodes[1]?.stop();
  await joiningNode.until('it writes', async () => {
    const written = await joiningNode.call('POST', 'sys/policies/acl/written', {
      body: {
        policy: 'path "a" { capabilities = ["read"] }',
      },
    });
    return written.status === 204;
  });
  expect(await joiningNode.listMembers()).toEqual(['node-2 voter', 'node-3 voter', 'node-4 voter']);
});
