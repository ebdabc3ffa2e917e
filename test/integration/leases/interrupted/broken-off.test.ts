import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type AdminAnswer, adminCall } from '@lockstep/dev-cluster/admin-call';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { DevCluster, type DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { promptAnswerMs } from '@lockstep/server/limits';
import { type Gate, outsidePlugin, OutsideSystem } from './outside-system.fixture.ts';

// Runs real nodes against a fake external system. With one request stopped at each stage, the serving node is killed,
// or paused until all leases have ended. No client may receive an invalid credential, and no account may be orphaned.

/** Stages at which a request is stopped. Each stage has its own database role. */
const steps: readonly (readonly [role: string, where: string, gate: Gate | undefined])[] = [
  ['begun', 'before its lease is recorded', undefined],
  ['greeted', 'after its lease is recorded, before the external call', 'greeted'],
  ['asked', 'during the external call, before it takes effect', 'asked'],
  ['done', 'during the external call, after it takes effect', 'done'],
  ['cut', 'after the external call, before its result is recorded', 'done'],
  ['recorded', 'after its result is recorded, before the response', 'done'],
];
const operations = ['create', 'renew', 'revoke'] as const;
type Operation = (typeof operations)[number];
const rows = operations.flatMap((operation) => steps.map(([role, where]) => [operation, where, role] as const));

/** Cold starts and elections can take minutes on a heavily loaded machine. */
const timeoutMs = 300_000;
const outside = new OutsideSystem();
const directory = mkdtempSync(join(tmpdir(), 'lockstep-broken-off-'));
let cluster: DevCluster;

beforeAll(async () => {
  const choice = { directory, nodes: 3, basePort: anyBasePort(), plainHttp: true };
  for (const { configFile } of (await openClusterFiles(choice)).nodes) {
    const config = JSON.parse(readFileSync(configFile, 'utf8'));
    writeFileSync(configFile, JSON.stringify({ ...config, database_plugins: [outsidePlugin()] }));
  }
  const nodeArguments = ['--import', join(import.meta.dirname, 'held-answers.fixture.ts')];
  cluster = await DevCluster.start(choice, { report: () => undefined, nodeArguments });
  const address = await outside.start();
  const [node = expect.unreachable()] = cluster.nodes;
  await must(node, 'POST', 'sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'outside', address, username: 'admin', password: 'admin', allowed_roles: '*' };
  await must(node, 'POST', 'database/config/outside', connection);
  for (const [role] of steps)
    await must(node, 'POST', `database/roles/${role}`, { db_name: 'outside', creation_statements: 'any' });
}, timeoutMs);

afterAll(async () => {
  await cluster?.stop();
  await outside.stop();
  rmSync(directory, { recursive: true, force: true });
}, timeoutMs);

type Body = Parameters<DevCluster['call']>[3];

async function must(node: DevNode, method: string, path: string, body?: Body): Promise<AdminAnswer['body']> {
  const answer = await cluster.call(node, method, path, body);
  if (answer.status >= 300) throw new Error(`${node.name}: ${method} ${path} is ${answer.status}: ${answer.text}`);
  return answer.body;
}

/** Sends a request with the test's full timeout. Returns undefined if the connection fails. */
function askPatiently(node: DevNode, method: string, path: string, body?: Body): Promise<AdminAnswer | undefined> {
  return adminCall({
    address: node.http,
    caFile: cluster.files.caFile,
    token: cluster.rootToken,
    method,
    path,
    withinMs: timeoutMs,
    ...(body === undefined ? {} : { body }),
  }).catch(() => undefined);
}

async function until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + timeoutMs / 3;
  while (!(await isSo())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

interface Credential {
  readonly leaseId: string;
  readonly username: string;
}

function credentialOf({ lease_id, data }: AdminAnswer['body']): Credential {
  return { leaseId: String(lease_id), username: (data as { username: string }).username };
}

const isLeased = async (node: DevNode, { leaseId }: Credential): Promise<boolean> =>
  (await cluster.call(node, 'POST', 'sys/leases/lookup', { lease_id: leaseId })).status === 200;

const lives = async (node: DevNode, credential: Credential): Promise<boolean> =>
  outside.accounts.has(credential.username) && (await isLeased(node, credential));

/** A set of create, renew and revoke requests to one node, stopped at every stage. */
class Round {
  readonly node: DevNode;
  /** Another node, used to observe the cluster's state. */
  readonly witness: DevNode;
  /** Responses by operation and role. Undefined if the connection failed. */
  readonly answers = new Map<string, Promise<AdminAnswer | undefined>>();
  readonly known = new Map<string, Credential>();

  constructor(node: DevNode) {
    this.node = node;
    this.witness = this.others[0] ?? expect.unreachable();
  }

  get others(): readonly DevNode[] {
    return cluster.nodes.filter((other) => other !== this.node);
  }

  get flag(): string {
    return join(dirname(this.node.configFile), 'HOLD');
  }

  of(operation: Operation, role: string): Credential {
    return this.known.get(`${operation} ${role}`) ?? expect.unreachable();
  }

  /** Brings a request of each kind to each step. */
  async begin(): Promise<void> {
    const pid = this.node.process.pid ?? expect.unreachable();
    for (const [role, , gate] of steps) {
      for (const operation of ['renew', 'revoke'] as const)
        this.known.set(`${operation} ${role}`, credentialOf(await must(this.node, 'GET', `database/creds/${role}`)));
      if (gate !== undefined) for (const operation of operations) outside.hold({ pid, operation, role }, gate);
    }
    for (const [role, , gate] of steps) if (gate !== undefined) this.#send(role);
    await outside.allArrived();
    await this.#holdAnswers();
    this.#send('begun');
    // After this response, the node has read all earlier requests.
    await cluster.call(this.node, 'GET', 'sys/health');
    // Without a quorum, the node cannot commit anything.
    for (const { process } of this.others) process.pause();
    outside.release((call) => call.endsWith(' cut'));
    await outside.allAnswered((call) => call.endsWith(' cut'));
    await cluster.call(this.node, 'GET', 'sys/health');
  }

  async #holdAnswers(): Promise<void> {
    writeFileSync(this.flag, '');
    outside.release((call) => call.endsWith(' create recorded'));
    await until('a response is held', () => existsSync(join(dirname(this.flag), 'HELD')));
    outside.release((call) => call.endsWith(' recorded'));
    await until('the lease is revoked', async () => !(await isLeased(this.witness, this.of('revoke', 'recorded'))));
    const renewed = { lease_id: this.of('renew', 'recorded').leaseId };
    await until('the lease is renewed', async () => {
      const { body } = await cluster.call(this.witness, 'POST', 'sys/leases/lookup', renewed);
      return (body['data'] as { last_renewal: unknown }).last_renewal !== null;
    });
  }

  #send(role: string): void {
    const ask = (method: string, path: string, body?: Body) => askPatiently(this.node, method, path, body);
    const leaseOf = (operation: Operation): string => this.of(operation, role).leaseId;
    this.answers.set(`create ${role}`, ask('GET', `database/creds/${role}`));
    this.answers.set(`renew ${role}`, ask('POST', 'sys/leases/renew', { lease_id: leaseOf('renew') }));
    this.answers.set(`revoke ${role}`, ask('POST', 'sys/leases/revoke', { lease_id: leaseOf('revoke'), sync: true }));
  }
}

async function revokeAll(node: DevNode): Promise<void> {
  await until('every lease is being revoked', async () => {
    const answer = await cluster.call(node, 'POST', 'sys/leases/revoke-prefix/database/creds', { sync: false });
    return answer.status === 204;
  });
  await until('no lease is left', async () => {
    const listed = await cluster.call(node, 'GET', 'sys/leases/lookup/database/creds?list=true');
    return listed.status === 404;
  });
}

describe('a node killed with requests in flight', () => {
  let round: Round;
  beforeAll(async () => {
    round = new Round(await cluster.waitForLeader());
    await round.begin();
    await round.node.process.kill();
    for (const { process } of round.others) process.resume();
    // The external system completes the calls although their caller is gone.
    outside.release(() => true);
    await cluster.waitForLeader();
    await Promise.all(round.answers.values());
  }, timeoutMs);

  test.each(rows)(
    '%s: %s',
    async (operation, _, role) => {
      expect(await round.answers.get(`${operation} ${role}`)).toBeUndefined();
      const { witness } = round;
      if (operation === 'renew') expect(await lives(witness, round.of(operation, role))).toBe(true);
      if (operation === 'revoke') {
        const revoked = round.of(operation, role);
        // The revocation was never recorded, so the credential stays valid.
        if (role === 'begun') expect(await lives(witness, revoked)).toBe(true);
        else await until('the account is revoked', () => !outside.accounts.has(revoked.username));
      }
    },
    timeoutMs,
  );

  test(
    'leaves no external accounts after the leases end',
    async () => {
      await revokeAll(round.witness);
      await until('no external account is left', () => outside.accounts.size === 0);
      round.node.process.start({ nodeArguments: cluster.nodeArguments });
      rmSync(round.flag);
      await cluster.waitUntilReady(round.node);
    },
    timeoutMs,
  );
});

describe('a node paused with requests in flight until its leases end', () => {
  let round: Round;
  beforeAll(async () => {
    round = new Round(await cluster.waitForLeader());
    await round.begin();
    round.node.process.pause();
    for (const { process } of round.others) process.resume();
    await until('another node leads', async () => {
      const { body } = await cluster.call(round.witness, 'GET', 'sys/leader');
      return body['leader_address'] !== '' && body['leader_address'] !== round.node.http;
    });
    await revokeAll(round.witness);
    // The paused node's external calls take effect only now.
    outside.release(() => true);
    await until('an account is created late', () => outside.accounts.size > 0);
    rmSync(round.flag);
    round.node.process.resume();
    await Promise.all(round.answers.values());
  }, timeoutMs);

  test.each(rows)(
    '%s: %s',
    async (operation, _, role) => {
      const answer = await round.answers.get(`${operation} ${role}`);
      if (operation === 'create' && answer?.status === 200)
        expect(await lives(round.witness, credentialOf(answer.body))).toBe(true);
      if (operation === 'renew') expect(answer?.status).not.toBe(200);
      if (operation !== 'create') expect(await isLeased(round.witness, round.of(operation, role))).toBe(false);
    },
    timeoutMs,
  );

  test(
    'keeps only the accounts that were returned to clients',
    async () => {
      const answers = await Promise.all(steps.flatMap(([role]) => round.answers.get(`create ${role}`) ?? []));
      const given = answers.flatMap((answer) => (answer?.status === 200 ? [credentialOf(answer.body).username] : []));
      await until('the other accounts are revoked', () => [...outside.accounts].every((username) => given.includes(username)));
      await revokeAll(round.witness);
      await until('no external account is left', () => outside.accounts.size === 0);
    },
    timeoutMs,
  );
});

test(
  'does not return a token that was revoked before the response',
  async () => {
    const [node = expect.unreachable(), witness = expect.unreachable()] = cluster.nodes;
    await must(witness, 'POST', 'sys/auth/userpass', { type: 'userpass' });
    await must(witness, 'POST', 'auth/userpass/users/late', { password: 'late' });
    const [flag, sign] = ['HOLD', 'HELD'].map((name) => join(dirname(node.configFile), name)) as [string, string];
    rmSync(sign, { force: true });
    writeFileSync(flag, '');
    const begunMs = performance.now();
    const answer = askPatiently(node, 'POST', 'auth/userpass/login/late', { password: 'late' });
    await until('the response is held', () => existsSync(sign));
    await must(witness, 'DELETE', 'sys/auth/userpass');
    await until('the revalidation threshold has passed', () => performance.now() - begunMs > promptAnswerMs);
    rmSync(flag);
    expect((await answer)?.status).toBeGreaterThanOrEqual(400);
  },
  timeoutMs,
);

test(
  'a lease is not renewable once its revocation has started',
  async () => {
    const leader = await cluster.waitForLeader();
    const role = { db_name: 'outside', creation_statements: 'any', default_ttl: '1s' };
    await must(leader, 'POST', 'database/roles/short', role);
    outside.hold({ pid: leader.process.pid ?? expect.unreachable(), operation: 'revoke', role: 'short' }, 'asked');
    const { leaseId, username } = credentialOf(await must(leader, 'GET', 'database/creds/short'));
    await outside.allArrived();
    const { data } = await must(leader, 'POST', 'sys/leases/lookup', { lease_id: leaseId });
    expect(data).toMatchObject({ renewable: false });
    outside.release(() => true);
    await until('the account is revoked', () => !outside.accounts.has(username));
  },
  timeoutMs,
);

test(
  'revokes an account that is created after its mount was disabled',
  async () => {
    const [node = expect.unreachable(), witness = expect.unreachable()] = cluster.nodes;
    outside.hold({ pid: node.process.pid ?? expect.unreachable(), operation: 'create', role: 'late' }, 'asked');
    await must(witness, 'POST', 'database/roles/late', { db_name: 'outside', creation_statements: 'any' });
    const answer = askPatiently(node, 'GET', 'database/creds/late');
    await outside.allArrived();
    await must(witness, 'DELETE', 'sys/mounts/database');
    await until('no lease is left', async () => {
      const listed = await cluster.call(witness, 'GET', 'sys/leases/lookup/database/creds?list=true');
      return listed.status === 404;
    });
    outside.release(() => true);
    await outside.allAnswered((call) => call.endsWith(' create late'));
    expect((await answer)?.status).toBeGreaterThanOrEqual(400);
    await until('no external account is left', () => outside.accounts.size === 0);
  },
  timeoutMs,
);
