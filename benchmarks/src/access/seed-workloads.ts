// Fills a cluster with services, hosts and workloads. Each host logs in with its own AppRole and mints the
// SVIDs of ten workloads. Each workload logs in, and reads up to nine secrets of its service and one that all share.
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { seedSecrets } from '@lockstep/test/faults/large-state/seeded-state';
import { type NodePorts, reservePorts } from '@lockstep/test/support/cluster/ports';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { HttpConnection } from '@lockstep/test/support/targets/http-connection';

export interface WorkloadSizes {
  readonly workloads: number;
  /** At least 2 for each policy, and 18 for nine reads by each workload. Half of them are never read. */
  readonly secrets: number;
  /** The number of services. Each has one policy and one login role. */
  readonly policies: number;
}

/** The credentials that a thief would find on a host. Its entity and its AppRole are named `name`. */
export interface SeededHost {
  readonly name: string;
  readonly secretId: string;
  readonly token: string;
  readonly workloadTokens: readonly string[];
}

export const workloadsPerHost = 10;
const ownSecretsPerWorkload = 9;
export const sharedSecretPath = 'secret/data/shared/key';

/** Returns the policy `service-N`. */
export function buildServicePolicy(service: number, paths: readonly string[] = [sharedSecretPath]): string {
  return [`secret/data/service-${service}/*`, ...paths]
    .map((path) => `path "${path}" { capabilities = ["read"] }\n`)
    .join('');
}

/** Returns the fields of `auth/spiffe/role/service-N`. */
export function buildServiceRole(service: number): JsonObject {
  return { workload_id_patterns: [`service-${service}/*`], token_policies: [`service-${service}`] };
}

/** What a later run needs, besides the files, to start the first node again. */
interface Seed {
  readonly ports: NodePorts;
  readonly rootToken: string;
  readonly hosts: readonly SeededHost[];
}

type Report = (line: string) => void;

/**
 * Starts the nodes of an empty cluster with a seeded state. Only the first node applies the writes. The others join
 * afterwards and receive a snapshot.
 *
 * @param cache - A folder that keeps the seeded data directory between runs.
 */
export async function seedWorkloads(
  cluster: TestCluster,
  { nodes, cache, ...sizes }: WorkloadSizes & { readonly nodes: number; readonly cache?: string | undefined },
  report: Report,
): Promise<readonly SeededHost[]> {
  const kept = cache && join(cache, `${sizes.workloads}-${sizes.secrets}-${sizes.policies}`);
  const copy = (from: string, to: string): void => {
    for (const name of ['node-1/data', 'seal.key']) cpSync(join(from, name), join(to, name), { recursive: true });
  };
  const isCached = kept !== undefined && existsSync(`${kept}.json`);
  const seed: Seed = isCached
    ? JSON.parse(readFileSync(`${kept}.json`, 'utf8'))
    : await createSeed(cluster, sizes, report);
  if (isCached) {
    await cluster.createNode('node-1', { ports: seed.ports });
    copy(kept, cluster.directory);
    cluster.rootToken = seed.rootToken;
  } else if (kept !== undefined) {
    await cluster.stop();
    rmSync(kept, { recursive: true, force: true });
    copy(cluster.directory, kept);
    writeFileSync(`${kept}.json`, JSON.stringify(seed));
  }
  await cluster.start();
  await growCluster(cluster, nodes);
  return seed.hosts;
}

/** Adds voters to a cluster of one node until it has `nodes`. */
export async function growCluster(cluster: TestCluster, nodes: number): Promise<void> {
  // Otherwise, each new node would apply every write of the seed.
  if (nodes > 1) await cluster.first.data('POST', 'sys/storage/raft/compact', {});
  for (let n = 2; n <= nodes; n++) await (await cluster.createNode(`node-${n}`)).joinThrough(cluster.first);
  for (const node of cluster.nodes) await node.waitUntilVoter(cluster.first);
}

async function createSeed(cluster: TestCluster, sizes: WorkloadSizes, report: Report): Promise<Seed> {
  const startMs = performance.now();
  const note = (text: string): void =>
    report(`created ${text} after ${Math.round((performance.now() - startMs) / 1000)} s`);
  const ports = await reservePorts();
  const node = await cluster.bootstrap('node-1', { ports });
  await runTasks(node, 1, configureMounts);
  await node.stop();
  const files = { dataDirectory: node.dataDirectory, sealKeyFile: join(cluster.directory, 'seal.key') };
  const formatPath = (n: number): string => `service-${n % sizes.policies}/key-${Math.floor(n / sizes.policies)}`;
  await seedSecrets(files, { mountPath: 'secret', count: sizes.secrets, secretBytes: 32, formatPath });
  note(`${sizes.secrets} secrets`);
  await cluster.start();
  await runTasks(node, sizes.policies, (send, n) =>
    send(`sys/policies/acl/service-${n}`, { policy: buildServicePolicy(n) }),
  );
  // Each write of a SPIFFE role reads all other roles, so concurrent writes would conflict.
  await runTasks(node, 1, async (send) => {
    for (let n = 0; n < sizes.policies; n++) await send(`auth/spiffe/role/service-${n}`, buildServiceRole(n));
  });
  note(`${sizes.policies} policies and roles`);
  const hosts: SeededHost[] = [];
  await runTasks(node, Math.ceil(sizes.workloads / workloadsPerHost), async (send, n) => {
    hosts[n] = await seedHost(send, n, sizes);
  });
  await node.until('the uses are stored', async () =>
    /^lockstep_uses_queued 0$/m.test((await node.call('GET', 'sys/metrics')).text),
  );
  note(`${sizes.workloads} workloads`);
  return { ports, rootToken: cluster.rootToken, hosts };
}

async function configureMounts(send: Send): Promise<void> {
  const domain = { trust_domain: 'example.org' };
  for (const table of ['mounts', 'auth']) await send(`sys/${table}/spiffe`, { type: 'spiffe' });
  await send('sys/mounts/secret', { type: 'kv-v2' });
  await send('sys/auth/approle', { type: 'approle' });
  await send('spiffe/config', { ...domain, jwt_signing_algorithm: 'ES256' });
  await send('spiffe/role/hosts', { template: '/{{workload.name}}/{{identity.entity.name}}', allowed_workloads: '*' });
  await send('auth/spiffe/config', { ...domain, profile: 'local', mount: 'spiffe', audience: 'lockstep' });
  await send('sys/policies/acl/hosts', { policy: 'path "spiffe/role/hosts/mint*" { capabilities = ["update"] }' });
  await send(sharedSecretPath, { data: { key: 'a' } });
}

async function seedHost(send: Send, host: number, sizes: WorkloadSizes): Promise<SeededHost> {
  const name = `host-${host}`;
  await send(`auth/approle/role/${name}`, { role_id: name, token_policies: 'hosts' });
  const secretId = getField(await send(`auth/approle/role/${name}/secret-id`, {}), 'secret_id');
  const login = await send('auth/approle/login', { role_id: name, secret_id: secretId }, '');
  await send(`identity/entity/id/${getField(login, 'entity_id')}`, { name });
  const token = getField(login, 'client_token');
  const usedPerService = Math.floor(sizes.secrets / sizes.policies / 2);
  const workloadTokens: string[] = [];
  for (let n = host * workloadsPerHost; n < Math.min((host + 1) * workloadsPerHost, sizes.workloads); n++) {
    const role = `service-${n % sizes.policies}`;
    const svid = await send('spiffe/role/hosts/mintjwt', { audience: 'lockstep', workload: { name: role } }, token);
    const own = getField(await send('auth/spiffe/login', { role, jwt: getField(svid, 'token') }, ''), 'client_token');
    const first = Math.floor(n / sizes.policies) * ownSecretsPerWorkload;
    for (let key = first; key < first + Math.min(ownSecretsPerWorkload, usedPerService); key++)
      await send(`secret/data/${role}/key-${key % usedPerService}`, undefined, own);
    await send(sharedSecretPath, undefined, own);
    workloadTokens.push(own);
  }
  return { name, secretId, token, workloadTokens };
}

function getField(body: string, name: string): string {
  const response: JsonObject = JSON.parse(body);
  const value = (getObjectField(response, 'auth') ?? getObjectField(response, 'data'))?.[name];
  assert(typeof value === 'string', `the response has no ${name}`);
  return value;
}

/** Writes `data`, or reads if there is none, and returns the unparsed body. The token defaults to the root token. */
type Send = (path: string, data?: JsonObject, token?: string) => Promise<string>;
type Task = (send: Send, index: number) => Promise<unknown>;

/** Concurrent writes share a log entry, which reduces the CPU time of each. */
const connectionsMax = 32;
const attemptsMax = 100;

/** Runs `task` `count` times, over several connections. */
export async function runTasks(node: TestNode, count: number, task: Task): Promise<void> {
  let next = 0;
  const ca = readFileSync(node.caFile, 'utf8');
  const work = async (): Promise<void> => {
    // A busy node sheds handshakes.
    const connection = await node.until('a connection', () => HttpConnection.open(node.http, ca, 60_000));
    const send: Send = async (path, data, token = node.rootToken) => {
      const [method, body] = data === undefined ? ['GET', ''] : ['POST', JSON.stringify(data)];
      const head = `Host: lockstep\r\nX-Vault-Token: ${token}\r\nContent-Length: ${Buffer.byteLength(body)}`;
      for (let attempt = 1; ; attempt++) {
        const response = await connection.send(`${method} /v1/${path} HTTP/1.1\r\n${head}\r\n\r\n${body}`);
        assert(response !== undefined, `${path} got no response`);
        if (response.status < 300) return response.body;
        // A request that was shed has changed nothing.
        assert([429, 503].includes(response.status) && attempt < attemptsMax, `${path}: ${response.body}`);
        await pause(100);
      }
    };
    try {
      while (next < count) await task(send, next++);
    } finally {
      connection.close();
    }
  };
  await Promise.all(Array.from({ length: Math.min(count, connectionsMax) }, work));
}
