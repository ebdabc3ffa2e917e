// Fills a cluster with services, hosts and workloads through the API. Each host logs in with its own AppRole and mints the
// SVIDs of ten workloads. Each workload logs in, and reads nine secrets of its service and one that all services share.
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { HttpConnection } from '@lockstep/test/support/targets/http-connection';

export interface WorkloadSizes {
  readonly workloads: number;
  /** At least 20 for each policy. Half of them are never read. */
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
  return [`secret/data/service-${service}/*`, ...paths].map((path) => `path "${path}" { capabilities = ["read"] }\n`).join('');
}

/** Returns the fields of `auth/spiffe/role/service-N`. */
export function buildServiceRole(service: number): JsonObject {
  return { workload_id_patterns: [`service-${service}/*`], token_policies: [`service-${service}`] };
}

/** Seeds a new cluster that has KV at `secret/` and no TLS. Pass the leader, so that no write is forwarded. */
export async function seedWorkloads(
  leader: TestNode,
  sizes: WorkloadSizes,
  report: (line: string) => void,
): Promise<readonly SeededHost[]> {
  const seed = async (noun: string, count: number, create: Task): Promise<void> => {
    const startMs = performance.now();
    await runTasks(leader, count, create);
    report(`created ${count} ${noun} in ${Math.round((performance.now() - startMs) / 1000)} s`);
  };
  await runTasks(leader, 1, configureMounts);
  await seed('policies and roles', sizes.policies, async (send, service) => {
    await send(`sys/policies/acl/service-${service}`, { policy: buildServicePolicy(service) });
    await send(`auth/spiffe/role/service-${service}`, buildServiceRole(service));
  });
  await seed('secrets', sizes.secrets, (send, n) =>
    send(`secret/data/service-${n % sizes.policies}/key-${Math.floor(n / sizes.policies)}`, { data: { key: 'a' } }),
  );
  const hosts: SeededHost[] = [];
  await seed('hosts with their workloads', Math.ceil(sizes.workloads / workloadsPerHost), async (send, n) => {
    hosts[n] = await seedHost(send, n, sizes);
  });
  return hosts;
}

async function configureMounts(send: Send): Promise<void> {
  const domain = { trust_domain: 'example.org' };
  for (const table of ['mounts', 'auth']) await send(`sys/${table}/spiffe`, { type: 'spiffe' });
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
    for (let key = first; key < first + ownSecretsPerWorkload; key++)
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
const connectionsMax = 64;
const attemptsMax = 100;

async function runTasks(node: TestNode, count: number, task: Task): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    const connection = await HttpConnection.open(node.http, undefined, 60_000);
    assert(connection !== undefined, `cannot connect to ${node.name}`);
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
