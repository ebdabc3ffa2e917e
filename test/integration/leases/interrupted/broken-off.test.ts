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

// Real processes and a small system outside. The node that handles requests is killed, or paused until all that was leased is over, while one
// request stands at each step of what it does. Whatever becomes of them, no credential is told that doesn't live, and nothing stays outside.

/** By the role that stands for it: up to where a request has come. */
const steps: readonly (readonly [role: string, where: string, gate: Gate | undefined])[] = [
  ['begun', 'before its lease is recorded', undefined],
  ['greeted', 'after that, and before the call', 'greeted'],
  ['asked', 'during the call, before it is done', 'asked'],
  ['done', 'during the call, once it is done', 'done'],
  ['cut', 'after the call, before what follows is recorded', 'done'],
  ['recorded', 'after that, before the answer', 'done'],
];
const operations = ['create', 'renew', 'revoke'] as const;
type Operation = (typeof operations)[number];
const rows = operations.flatMap((operation) => steps.map(([role, where]) => [operation, where, role] as const));

/** Cold starts and elections take seconds; on a machine that does ten other things, minutes. */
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

/** For as long as the test may take. Undefined where the node hung up. */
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
    if (performance.now() > deadline) throw new Error(`it did not come true: ${what}`);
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

/** Requests to one node, each at its step, with what two of the three are about. */
class Round {
  readonly node: DevNode;
  /** Knows nothing of what its neighbour is at. */
  readonly witness: DevNode;
  /** Of a role and an operation: what was answered; undefined where the node hung up. */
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
    // Once this is answered, the node has read what was sent before.
    await cluster.call(this.node, 'GET', 'sys/health');
    // Alone, it can record nothing.
    for (const { process } of this.others) process.pause();
    outside.release((call) => call.endsWith(' cut'));
    await outside.allAnswered((call) => call.endsWith(' cut'));
    await cluster.call(this.node, 'GET', 'sys/health');
  }

  async #holdAnswers(): Promise<void> {
    writeFileSync(this.flag, '');
    outside.release((call) => call.endsWith(' create recorded'));
    await until('an answer waits', () => existsSync(join(dirname(this.flag), 'HELD')));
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
  await until('every lease is being taken back', async () => {
    const answer = await cluster.call(node, 'POST', 'sys/leases/revoke-prefix/database/creds', { sync: false });
    return answer.status === 204;
  });
  await until('no lease is left', async () => {
    const listed = await cluster.call(node, 'GET', 'sys/leases/lookup/database/creds?list=true');
    return listed.status === 404;
  });
}

describe('a node that is killed while a request stands', () => {
  let round: Round;
  beforeAll(async () => {
    round = new Round(await cluster.waitForLeader());
    await round.begin();
    await round.node.process.kill();
    for (const { process } of round.others) process.resume();
    // The system does what it was asked, though nobody waits for it.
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
        // Nothing was recorded of it: then it lives on.
        if (role === 'begun') expect(await lives(witness, revoked)).toBe(true);
        else await until('it is taken back', () => !outside.accounts.has(revoked.username));
      }
    },
    timeoutMs,
  );

  test(
    'leaves nothing outside once the leases are over',
    async () => {
      await revokeAll(round.witness);
      await until('nothing is outside', () => outside.accounts.size === 0);
      round.node.process.start({ nodeArguments: cluster.nodeArguments });
      rmSync(round.flag);
      await cluster.waitUntilReady(round.node);
    },
    timeoutMs,
  );
});

describe('a node that is paused until its leases are over, while a request stands', () => {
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
    // What it has asked for is done only now.
    outside.release(() => true);
    await until('an account comes too late', () => outside.accounts.size > 0);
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
    'leaves nothing outside but what it gave out after that, though more came too late',
    async () => {
      const answers = await Promise.all(steps.flatMap(([role]) => round.answers.get(`create ${role}`) ?? []));
      const given = answers.flatMap((answer) => (answer?.status === 200 ? [credentialOf(answer.body).username] : []));
      await until('the rest is taken back', () => [...outside.accounts].every((username) => given.includes(username)));
      await revokeAll(round.witness);
      await until('nothing is outside', () => outside.accounts.size === 0);
    },
    timeoutMs,
  );
});

test(
  'nobody is told a token that was revoked before the answer',
  async () => {
    const [node = expect.unreachable(), witness = expect.unreachable()] = cluster.nodes;
    await must(witness, 'POST', 'sys/auth/userpass', { type: 'userpass' });
    await must(witness, 'POST', 'auth/userpass/users/late', { password: 'late' });
    const [flag, sign] = ['HOLD', 'HELD'].map((name) => join(dirname(node.configFile), name)) as [string, string];
    rmSync(sign, { force: true });
    writeFileSync(flag, '');
    const begunMs = performance.now();
    const answer = askPatiently(node, 'POST', 'auth/userpass/login/late', { password: 'late' });
    await until('the answer waits', () => existsSync(sign));
    await must(witness, 'DELETE', 'sys/auth/userpass');
    await until('it waits for long', () => performance.now() - begunMs > promptAnswerMs);
    rmSync(flag);
    expect((await answer)?.status).toBeGreaterThanOrEqual(400);
  },
  timeoutMs,
);

test(
  'nobody renews a lease any more once what it gave out is being taken back',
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
    await until('it is taken back', () => !outside.accounts.has(username));
  },
  timeoutMs,
);

test(
  'what was under way when its mount went is taken back, though it came later',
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
    await until('nothing is outside', () => outside.accounts.size === 0);
  },
  timeoutMs,
);
