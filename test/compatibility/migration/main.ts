// `npm run test:system -- migration [--secrets N]` imports an OpenBao server's data into a three-node cluster and
// verifies the copy. It then moves live traffic to the cluster, one mount at a time.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { type ReferenceServer, startReferenceServer } from '../../support/reference-server.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import { getJsonField, MigrationClient } from './client.ts';

const { values } = parseArgs({ options: { secrets: { type: 'string', default: '10000' } } });
const secrets = Number(values.secrets);
const policies = 100;
const roles = 20;
const parallel = 32;
const secretPath = (n: number): string => `secret/data/team-${n % policies}/app-${n}`;

await main();

async function main(): Promise<void> {
  assert(Number.isInteger(secrets) && secrets > 0, '--secrets must be a positive number');
  await using resources = new AsyncDisposableStack();
  const source = await startReferenceServer();
  resources.defer(source.close);
  await timed(`filled OpenBao with ${secrets} secrets, ${policies} policies and ${roles} roles`, fill(source));
  const cluster = resources.use(await TestCluster.start({ nodes: 3, hasKv: true }));
  await timed('imported', runCli(source, cluster, 'import vault --parallel 64'));
  await timed('compared every secret, policy and role', compare(source, cluster));
  await switchUnderLoad(source, cluster);
  console.log('1 passed, 0 failed');
}

async function fill({ call }: ReferenceServer): Promise<void> {
  await call('POST', 'sys/mounts/plain', { type: 'kv' });
  await call('POST', 'sys/auth/approle', { type: 'approle' });
  await runConcurrently(secrets, async (n) => {
    if (n % 50 === 0) await call('POST', secretPath(n), { data: { password: 'outdated' } });
    await call('POST', secretPath(n), { data: { password: `p${n}` } });
  });
  const rule = (path: string): string => `path "${path}/*" { capabilities = ["create", "read", "update", "delete"] }`;
  await runConcurrently(policies, (n) =>
    call('POST', `sys/policies/acl/team-${n}`, {
      policy: [`secret/data/team-${n}`, 'secret/+/live', 'plain/live'].map(rule).join('\n'),
    }),
  );
  await runConcurrently(roles, (n) =>
    call('POST', `auth/approle/role/app-${n}`, { token_policies: [`team-${n}`], token_ttl: '1h' }),
  );
}

/**
 * Verifies the import by reading the same paths from OpenBao and Lockstep. Runs before Lockstep starts forwarding
 * requests to OpenBao.
 */
async function compare(source: ReferenceServer, cluster: TestCluster): Promise<void> {
  const leader = await cluster.waitForLeader();
  const root = leader.client.with({ agent: new HttpClient() });
  const assertSame = async (path: string, ...fields: readonly string[]): Promise<void> => {
    const [theirs, { body: ours }] = await Promise.all([source.call('GET', path), root.call('GET', path)]);
    for (const names of fields.map((field) => ['data', ...field.split('.')]))
      assert.deepEqual(getJsonField(ours, ...names), getJsonField(theirs, ...names) ?? assert.fail(path), path);
  };
  await runConcurrently(secrets, async (n) => {
    if (n % 50 === 0) await assertSame(`${secretPath(n)}?version=1`, 'data');
    await assertSame(secretPath(n), 'data', 'metadata.version');
  });
  await runConcurrently(policies, (n) => assertSame(`sys/policies/acl/team-${n}`, 'policy'));
  await runConcurrently(roles, (n) => assertSame(`auth/approle/role/app-${n}`, 'token_policies', 'token_ttl'));
  await runConcurrently(roles, (n) => assertSame(`auth/approle/role/app-${n}/role-id`, 'role_id'));
}

async function switchUnderLoad(source: ReferenceServer, cluster: TestCluster): Promise<void> {
  await runCli(source, cluster, `write sys/forwarding address=${source.address}`);
  await runCli(source, cluster, 'import vault --forward');
  const credentials = {
    role_id: getJsonField(await source.call('GET', 'auth/approle/role/app-0/role-id'), 'data', 'role_id'),
    secret_id: getJsonField(await source.call('POST', 'auth/approle/role/app-0/secret-id'), 'data', 'secret_id'),
  };
  const stop = new AbortController();
  const client = new MigrationClient(cluster.nodes.map(({ http }) => http));
  const working = Promise.all(['a', 'b', 'c'].map((name) => client.run(name, credentials, stop.signal)));
  try {
    for (const mount of ['secret', 'plain'])
      await timed(
        `switched ${mount}`,
        runCli(source, cluster, `import vault --mount ${mount} --switch --trust-timestamps`),
      );
  } finally {
    stop.abort();
    await working;
  }
  // Deny access on the source server, so that the following reads must come from Lockstep.
  await source.call('POST', 'sys/policies/acl/team-0', { policy: 'path "nothing" { capabilities = ["deny"] }' });
  const lost: string[] = [];
  for (const path of client.expected.keys()) if (!(await client.hasExpectedValue(path))) lost.push(path);
  const { requests, writes, errors, slowestMs } = client;
  console.log(
    `== ${requests} requests, ${writes} writes: ${errors.length} errors, ${lost.length} lost writes; slowest ${formatSeconds(slowestMs)}`,
  );
  assert.deepEqual([...errors.slice(0, 10), ...lost.slice(0, 10)], []);
}

async function runCli(source: ReferenceServer, cluster: TestCluster, command: string): Promise<void> {
  const env = {
    VAULT_ADDR: source.address,
    VAULT_TOKEN: source.rootToken,
    LOCKSTEP_ADDR: cluster.nodes[0]?.http,
    LOCKSTEP_TOKEN: cluster.rootToken,
  };
  const child = spawn(process.execPath, [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...command.split(' ')], {
    env,
    stdio: 'inherit',
  });
  assert.deepEqual(await once(child, 'exit'), [0, null], `lockstep ${command} failed`);
}

async function runConcurrently(count: number, act: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: parallel }, work));
}

async function timed(label: string, work: Promise<void>): Promise<void> {
  const startedMs = performance.now();
  await work;
  console.log(`== ${label}: ${formatSeconds(performance.now() - startedMs)}`);
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
