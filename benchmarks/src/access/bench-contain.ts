import assert from 'node:assert/strict';
import { UsageError } from '@lockstep/test/support/benchmark-args';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { JsonFields, TestNode } from '@lockstep/test/support/cluster/test-node';
import { getAt } from '@lockstep/test/support/get-at';
import { describeMachine } from '@lockstep/test/support/machine';
import { startPostgresql } from '@lockstep/test/support/migration/engine-scenarios.fixture';
import { pause, pollUntil, waitUntil } from '@lockstep/test/support/wait';
import type { Benchmark } from '../benchmark.ts';
import { scrape } from './bench-access.ts';
import {
  growCluster,
  runTasks,
  type SeededHost,
  seedWorkloads,
  sharedSecretPath,
  workloadsPerHost,
} from './seed-workloads.ts';

type Database = Awaited<ReturnType<typeof startPostgresql>>;

const aimMs = 60_000;
/** A tenant that waits this long for a request or a revocation counts as starved. */
const starvationMs = 15_000;
const drainTimeoutMs = 900_000;
const mintPath = 'spiffe/role/hosts/mintjwt';
const otpRequest = { ip: '127.0.0.1' };

export const containBenchmark: Benchmark = {
  usage: `  contain     time to contain a stolen host while the leader is killed, and then a holder of many leases;
                      fails if a stolen credential survives, others are harmed, or the leases cause an election
    --workloads 10000 number of workloads, ten on each host
    --leases 100000   number of leases that one host holds
`,
  options: ['workloads', 'leases'],
  run: async (args, report) => {
    const workloads = args.count('workloads', 10_000, 100_000);
    const leases = args.count('leases', 100_000, 250_000);
    if (workloads < 3 * workloadsPerHost) throw new UsageError(`--workloads must be ${3 * workloadsPerHost} or more`);
    const database = await startPostgresql();
    await using _database = { [Symbol.asyncDispose]: () => database.stop() };
    await using cluster = await TestCluster.create({ nodes: 0 });
    const sizes = { workloads, policies: workloadsPerHost, secrets: 2 * workloadsPerHost, nodes: 1 };
    const [stolen, holder, ...others] = await seedWorkloads(cluster, sizes, report);
    assert(stolen !== undefined && holder !== undefined);
    await configureMounts(cluster.first, database);
    await runTasks(cluster.first, leases, (send) => send('ssh/creds/otp', otpRequest, holder.token));
    report(`created ${leases} leases`);
    await growCluster(cluster, 3);
    report('three nodes vote');
    const theft = await measureTheft(cluster, stolen, database);
    report(JSON.stringify(theft));
    await cluster.start();
    await verifyHosts(await cluster.waitForLeader(), [holder, ...others]);
    report('all other hosts and workloads work');
    const drain = await measureDrain(cluster, holder);
    return { bench: 'contain', workloads, leases, machine: describeMachine(), theft, drain };
  },
};

async function configureMounts(node: TestNode, database: Database): Promise<void> {
  await node.data('POST', 'sys/namespaces/tenant', {});
  const paths = [mintPath, '+/creds/*', 'auth/token/create-orphan', 'auth/approle/role/+/secret-id'];
  const policy = paths.map((path) => `path "${path}" { capabilities = ["read", "update"] }`).join('\n');
  for (const prefix of ['', 'tenant/']) {
    await node.data('POST', `${prefix}sys/policies/acl/hosts`, { policy });
    await node.data('POST', `${prefix}sys/mounts/ssh`, { type: 'ssh' });
    await node.data('POST', `${prefix}ssh/roles/otp`, { key_type: 'otp', default_user: 'a', cidr_list: '127.0.0.0/8' });
  }
  await node.data('POST', 'auth/approle/role/jobs', { role_id: 'jobs', token_policies: 'hosts' });
  await node.data('POST', 'sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: database.connectionUrl };
  await node.data('POST', 'database/config/app', { ...connection, ...database.admin, allowed_roles: '*' });
  const creation_statements = `create role "{{name}}" login password '{{password}}'`;
  await node.data('POST', 'database/roles/app', { db_name: 'app', creation_statements });
}

/** Derives credentials from those of a host, and keeps a check of each. */
class Thief {
  readonly credentials: { readonly kind: string; readonly isValid: () => Promise<boolean> }[] = [];
  readonly #node: TestNode;
  readonly #host: SeededHost;
  readonly #database: Database;

  constructor(node: TestNode, host: SeededHost, database: Database) {
    this.#node = node;
    this.#host = host;
    this.#database = database;
    for (const token of [host.token, ...host.workloadTokens]) this.#keep('auth/token/lookup-self', {}, token);
    this.#keep('auth/approle/login', { role_id: host.name, secret_id: host.secretId }, '');
  }

  /** Derives one chain of credentials. Rejects at the first refusal. */
  async derive(): Promise<void> {
    const orphan = await this.#takeToken('auth/token/create-orphan', {}, this.#host.token);
    const svid = await this.#send(
      mintPath,
      { audience: 'lockstep', workload: { name: 'service-0' } },
      this.#host.token,
    );
    await this.#logIn('auth/spiffe/login', { jwt: svid['token'] });
    const { secret_id } = await this.#send('auth/approle/role/jobs/secret-id', {}, orphan);
    const job = await this.#logIn('auth/approle/login', { role_id: 'jobs', secret_id });
    for (const token of [job, await this.#takeToken('auth/token/create-orphan', { type: 'batch' }, job)]) {
      const { username, password } = await this.#send('database/creds/app', undefined, token);
      const logIn = (): Promise<void> => this.#database.logIn(String(username), String(password));
      this.credentials.push({
        kind: 'database user',
        isValid: () =>
          logIn().then(
            () => true,
            () => false,
          ),
      });
      await logIn();
    }
  }

  #logIn(path: string, body: JsonFields): Promise<string> {
    this.#keep(path, body, '');
    return this.#takeToken(path, body, '');
  }

  async #takeToken(path: string, body: JsonFields, creator: string): Promise<string> {
    const token = String((await this.#send(path, body, creator))['client_token']);
    this.#keep('auth/token/lookup-self', {}, token);
    return token;
  }

  #keep(path: string, body: JsonFields, token: string): void {
    const isValid = async (): Promise<boolean> =>
      ![400, 403].includes((await this.#node.call('POST', path, { body, token })).status);
    this.credentials.push({ kind: path, isValid });
  }

  async #send(path: string, body: JsonFields | undefined, token: string): Promise<JsonFields> {
    const response = await this.#node.call(body === undefined ? 'GET' : 'POST', path, { body, token });
    assert(response.status === 200, `${path}: ${response.text}`);
    return Object(response.body['auth'] ?? response.body['data']);
  }
}

/** Returns the status once the scan has finished and nothing is left to revoke. */
async function findFinalStatus(node: TestNode, principal: string): Promise<unknown> {
  const { data } = (await node.call('POST', 'sys/containment/status', { body: { principal } })).body;
  return getAt(data, 'containment.state') === 'contained' && getAt(data, 'ending.total') === 0 ? data : undefined;
}

async function measureTheft(cluster: TestCluster, host: SeededHost, database: Database): Promise<object> {
  const leader = await cluster.waitForLeader();
  const follower = cluster.getNode(leader === cluster.first ? 1 : 0);
  const thief = new Thief(follower, host, database);
  for (let round = 0; round < 10; round++) await thief.derive();
  const stop = new AbortController();
  using _stop = { [Symbol.dispose]: () => stop.abort() };
  const deriving = Array.from({ length: 4 }, async () => {
    while (!stop.signal.aborted) await thief.derive().catch(() => pause(250));
  });
  await thief.derive();
  const startMs = Date.now();
  await leader.data('POST', 'sys/containment/contain', { principal: host.name });
  const blockedMs = Date.now() - startMs;
  await leader.process.kill();
  const killedMs = Date.now();
  const status = await waitUntil(() => findFinalStatus(follower, host.name), 'the end of the revocations');
  const ms = Date.now() - startMs;
  stop.abort();
  await Promise.all(deriving);
  for (const { kind, isValid } of thief.credentials) assert(!(await isValid()), `a credential survived: ${kind}`);
  for (const [list, path] of Object.entries({ valid_elsewhere: mintPath, replace: sharedSecretPath }))
    assert(JSON.stringify(getAt(status, list)).includes(`"${path}"`), `${list} lacks ${path}`);
  return {
    stolen_credentials: thief.credentials.length,
    blocked_after_ms: blockedMs,
    was_scan_interrupted: Date.parse(String(getAt(status, 'scan_time'))) > killedMs,
    failed_or_listed_after_ms: ms,
    aim_ms: aimMs,
    is_met: ms <= aimMs,
  };
}

/** Rejects unless every host can mint, and every workload can read. */
async function verifyHosts(node: TestNode, hosts: readonly SeededHost[]): Promise<void> {
  await runTasks(node, hosts.length, async (send, n) => {
    const host = hosts[n];
    assert(host !== undefined);
    await send(mintPath, { audience: 'lockstep', workload: { name: 'service-0' } }, host.token);
    for (const token of host.workloadTokens) await send(sharedSecretPath, undefined, token);
  });
}

async function measureDrain(cluster: TestCluster, holder: SeededHost): Promise<object> {
  const leader = await cluster.waitForLeader();
  const { term } = await scrape(cluster);
  const startMs = Date.now();
  const stop = new AbortController();
  const contain = async (): Promise<number> => {
    await leader.data('POST', 'sys/containment/contain', { principal: holder.name });
    const isDone = async (): Promise<boolean> => (await findFinalStatus(leader, holder.name)) !== undefined;
    assert(await pollUntil(drainTimeoutMs, isDone, 1_000), 'the revocations did not finish');
    return Date.now() - startMs;
  };
  const [ms, tenant] = await Promise.all([contain().finally(() => stop.abort()), probeTenant(leader, stop.signal)]);
  const after = await scrape(cluster);
  const remaining = (await leader.data('GET', 'sys/leases/count'))['lease_count'];
  if (after.term !== term || remaining !== 0) process.exitCode = 1;
  return {
    revoked_after_ms: ms,
    remaining_leases: remaining,
    elections: after.term - term,
    longest_event_loop_delay_ms: after.delayMs,
    tenant,
  };
}

/** Repeatedly gives a tenant's token a lease, revokes the token, and waits until the lease is gone. */
async function probeTenant(node: TestNode, signal: AbortSignal): Promise<object> {
  let rounds = 0;
  let requestMs = 0;
  let revocationMs = 0;
  const send = async (path: string, body: JsonFields, token?: string): Promise<JsonFields> => {
    const startMs = Date.now();
    const response = await node.call('POST', `tenant/${path}`, { body, token });
    assert(response.status < 300, `the tenant's ${path} failed: ${response.text}`);
    requestMs = Math.max(requestMs, Date.now() - startMs);
    return response.body;
  };
  for (; !signal.aborted; rounds++) {
    const token = String(getAt(await send('auth/token/create', { policies: ['hosts'] }), 'auth.client_token'));
    const body = { lease_id: (await send('ssh/creds/otp', otpRequest, token))['lease_id'] };
    await send('sys/leases/lookup', body);
    await send('auth/token/revoke', { token });
    const startMs = Date.now();
    const isGone = async (): Promise<boolean> =>
      (await node.call('POST', 'tenant/sys/leases/lookup', { body })).status === 400;
    await pollUntil(drainTimeoutMs, isGone, 250);
    revocationMs = Math.max(revocationMs, Date.now() - startMs);
    await pause(500);
  }
  const isStarved = Math.max(requestMs, revocationMs) > starvationMs;
  if (isStarved) process.exitCode = 1;
  return { rounds, slowest_request_ms: requestMs, slowest_revocation_ms: revocationMs, is_starved: isStarved };
}
