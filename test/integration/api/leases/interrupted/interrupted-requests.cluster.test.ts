import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../../support/cluster/test-node.ts';
import { recheckIssuedCredentialsAfterMs } from '@lockstep/server/limits';
import type { TestResponse } from '../../../../support/test-client.ts';
import { type ExternalCallPausePoint, getExternalSystemPlugin, FakeExternalSystem } from './external-system.fixture.ts';
import { waitUntil } from '../../../../support/wait.ts';

// Kills or pauses a node while it handles database credential requests, with one request held at each processing stage.
// No client may receive an invalid credential, and no database account may be orphaned.

/**
 * Stages at which the test holds a request. A request's role selects its stage. Role names must differ within their
 * first 8 characters, because usernames keep only those.
 */
const steps: readonly (readonly [role: string, where: string, gate: ExternalCallPausePoint | undefined])[] = [
  ['begun', 'before its lease is recorded', undefined],
  ['dialed', 'after its lease is recorded, before the external call', 'connected'],
  ['received', 'during the external call, before it takes effect', 'received'],
  ['done', 'during the external call, after it takes effect', 'done'],
  ['cut', 'after the external call, before its result is recorded', 'done'],
  ['recorded', 'after its result is recorded, before the response', 'done'],
];
const operations = ['create', 'renew', 'revoke'] as const;
type Operation = (typeof operations)[number];
const rows = operations.flatMap((operation) => steps.map(([role, stage]) => [operation, stage, role] as const));

const external = new FakeExternalSystem();
let cluster: TestCluster;

beforeAll(async () => {
  const settings = { database_plugins: [getExternalSystemPlugin()] };
  const nodeArguments = ['--import', join(import.meta.dirname, 'delayed-responses.fixture.ts')];
  cluster = await TestCluster.start({ nodes: 3, settings, nodeArguments });
  const address = await external.start();
  const [node = expect.unreachable()] = cluster.nodes;
  await node.client.send('POST', 'sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'outside', address, username: 'admin', password: 'admin', allowed_roles: '*' };
  await node.client.send('POST', 'database/config/outside', connection);
  for (const [role] of steps)
    await node.client.send('POST', `database/roles/${role}`, { db_name: 'outside', creation_statements: 'any' });
});

afterAll(async () => {
  await cluster?.close();
  await external.stop();
});

/** Returns undefined if the connection fails. */
const tryCall = (node: TestNode, method: string, path: string, body?: JsonFields): Promise<TestResponse | undefined> =>
  node.call(method, path, { body }).catch(() => undefined);

interface Credential {
  readonly leaseId: string;
  readonly username: string;
}

function parseCredential({ lease_id, data }: JsonFields): Credential {
  return { leaseId: String(lease_id), username: (data as { username: string }).username };
}

const isLeased = async (node: TestNode, { leaseId }: Credential): Promise<boolean> =>
  (await node.call('POST', 'sys/leases/lookup', { body: { lease_id: leaseId } })).status === 200;

const isActive = async (node: TestNode, credential: Credential): Promise<boolean> =>
  external.accounts.has(credential.username) && (await isLeased(node, credential));

/** Sends create, renew and revoke requests to one node, and holds one of each at every processing stage. */
class Round {
  readonly node: TestNode;
  /** Another node, used to observe the cluster's state. */
  readonly witness: TestNode;
  /** Responses by operation and role. Undefined if the connection failed. */
  readonly responses = new Map<string, Promise<TestResponse | undefined>>();
  readonly credentials = new Map<string, Credential>();

  constructor(node: TestNode) {
    this.node = node;
    this.witness = this.others[0] ?? expect.unreachable();
  }

  get others(): readonly TestNode[] {
    return cluster.nodes.filter((other) => other !== this.node);
  }

  get flag(): string {
    return join(dirname(this.node.configFile), 'HOLD');
  }

  getCredential(operation: Operation, role: string): Credential {
    return this.credentials.get(`${operation} ${role}`) ?? expect.unreachable();
  }

  /** Starts create, renew and revoke requests, and pauses one of each at every stage in `steps`. */
  async begin(): Promise<void> {
    const pid = this.node.process.pid ?? expect.unreachable();
    for (const [role, , gate] of steps) {
      for (const operation of ['renew', 'revoke'] as const)
        this.credentials.set(
          `${operation} ${role}`,
          parseCredential(await this.node.client.send('GET', `database/creds/${role}`)),
        );
      if (gate !== undefined) for (const operation of operations) external.hold({ pid, operation, role }, gate);
    }
    for (const [role, , gate] of steps) if (gate !== undefined) this.#send(role);
    await external.allArrived();
    await this.#holdResponses();
    this.#send('begun');
    // Use a health request as a barrier: once it returns, the node has read all earlier requests.
    await this.node.call('GET', 'sys/health');
    // Without a quorum, the node cannot commit anything.
    for (const { process } of this.others) process.pause();
    external.release((call) => call.endsWith(' cut'));
    await external.allCompleted((call) => call.endsWith(' cut'));
    await this.node.call('GET', 'sys/health');
  }

  async #holdResponses(): Promise<void> {
    writeFileSync(this.flag, '');
    external.release((call) => call.endsWith(' create recorded'));
    await waitUntil(() => existsSync(join(dirname(this.flag), 'HELD')), 'a response is held');
    external.release((call) => call.endsWith(' recorded'));
    await waitUntil(
      async () => !(await isLeased(this.witness, this.getCredential('revoke', 'recorded'))),
      'the lease is revoked',
    );
    const renewed = { lease_id: this.getCredential('renew', 'recorded').leaseId };
    await waitUntil(async () => {
      const { body } = await this.witness.call('POST', 'sys/leases/lookup', { body: renewed });
      return (body['data'] as { last_renewal: unknown }).last_renewal !== null;
    }, 'the lease is renewed');
  }

  #send(role: string): void {
    const send = (method: string, path: string, body?: JsonFields) => tryCall(this.node, method, path, body);
    const getLeaseId = (operation: Operation): string => this.getCredential(operation, role).leaseId;
    this.responses.set(`create ${role}`, send('GET', `database/creds/${role}`));
    this.responses.set(`renew ${role}`, send('POST', 'sys/leases/renew', { lease_id: getLeaseId('renew') }));
    this.responses.set(
      `revoke ${role}`,
      send('POST', 'sys/leases/revoke', { lease_id: getLeaseId('revoke'), sync: true }),
    );
  }
}

async function revokeAll(node: TestNode): Promise<void> {
  await waitUntil(async () => {
    const response = await node.call('POST', 'sys/leases/revoke-prefix/database/creds', { body: { sync: false } });
    return response.status === 204;
  }, 'every lease is being revoked');
  await waitUntil(async () => {
    const listed = await node.call('GET', 'sys/leases/lookup/database/creds?list=true');
    return listed.status === 404;
  }, 'no lease is left');
}

describe('a node killed with requests in flight', () => {
  let round: Round;
  beforeAll(async () => {
    round = new Round(await cluster.waitForLeader());
    await round.begin();
    await round.node.process.kill();
    for (const { process } of round.others) process.resume();
    // Let the external system complete the calls, although the node that made them is gone.
    external.release(() => true);
    await cluster.waitForLeader();
    await Promise.all(round.responses.values());
  });

  test.each(rows)('%s: %s', async (operation, _, role) => {
    expect(await round.responses.get(`${operation} ${role}`)).toBeUndefined();
    const { witness } = round;
    if (operation === 'renew') expect(await isActive(witness, round.getCredential(operation, role))).toBe(true);
    if (operation === 'revoke') {
      const revoked = round.getCredential(operation, role);
      // The revocation was never recorded, so the credential stays valid.
      if (role === 'begun') expect(await isActive(witness, revoked)).toBe(true);
      else await waitUntil(() => !external.accounts.has(revoked.username), 'the account is revoked');
    }
  });

  test('leaves no external accounts after the leases end', async () => {
    await revokeAll(round.witness);
    await waitUntil(() => external.accounts.size === 0, 'no external account is left');
    await round.node.open();
    rmSync(round.flag);
    await round.node.waitUntilReady();
  });
});

describe('a node paused with requests in flight until its leases end', () => {
  let round: Round;
  beforeAll(async () => {
    round = new Round(await cluster.waitForLeader());
    await round.begin();
    round.node.process.pause();
    for (const { process } of round.others) process.resume();
    await waitUntil(async () => {
      const { body } = await round.witness.call('GET', 'sys/leader');
      return body['leader_address'] !== '' && body['leader_address'] !== round.node.http;
    }, 'another node leads');
    await revokeAll(round.witness);
    // Let the paused node's calls to the external system take effect now.
    external.release(() => true);
    await waitUntil(() => external.accounts.size > 0, 'an account is created late');
    rmSync(round.flag);
    round.node.process.resume();
    await Promise.all(round.responses.values());
  });

  test.each(rows)('%s: %s', async (operation, _, role) => {
    const response = await round.responses.get(`${operation} ${role}`);
    if (operation === 'create' && response?.status === 200)
      expect(await isActive(round.witness, parseCredential(response.body))).toBe(true);
    if (operation === 'renew') expect(response?.status).not.toBe(200);
    if (operation !== 'create') expect(await isLeased(round.witness, round.getCredential(operation, role))).toBe(false);
  });

  test('keeps only the accounts that were returned to clients', async () => {
    const responses = await Promise.all(steps.flatMap(([role]) => round.responses.get(`create ${role}`) ?? []));
    const issued = responses.flatMap((response) =>
      response?.status === 200 ? [parseCredential(response.body).username] : [],
    );
    await waitUntil(
      () => [...external.accounts].every((username) => issued.includes(username)),
      'the other accounts are revoked',
    );
    await revokeAll(round.witness);
    await waitUntil(() => external.accounts.size === 0, 'no external account is left');
  });
});

test('does not return a token that was revoked before the response', async () => {
  const [node = expect.unreachable(), witness = expect.unreachable()] = cluster.nodes;
  await witness.client.send('POST', 'sys/auth/userpass', { type: 'userpass' });
  await witness.client.send('POST', 'auth/userpass/users/late', { password: 'late' });
  const [flag, heldMarker] = ['HOLD', 'HELD'].map((name) => join(dirname(node.configFile), name)) as [string, string];
  rmSync(heldMarker, { force: true });
  writeFileSync(flag, '');
  const response = tryCall(node, 'POST', 'auth/userpass/login/late', { password: 'late' });
  await waitUntil(() => existsSync(heldMarker), 'the response is held');
  // Start the timer only after the response is held. The node's own timer starts when the request arrives, so an
  // earlier start could end the wait before the node's threshold has passed.
  const startMs = performance.now();
  await witness.client.send('DELETE', 'sys/auth/userpass');
  await waitUntil(
    () => performance.now() - startMs > recheckIssuedCredentialsAfterMs,
    'the revalidation threshold has passed',
  );
  rmSync(flag);
  expect((await response)?.status).toBeGreaterThanOrEqual(400);
});

test('a lease is not renewable once its revocation has started', async () => {
  const leader = await cluster.waitForLeader();
  const role = { db_name: 'outside', creation_statements: 'any', default_ttl: '1s' };
  await leader.client.send('POST', 'database/roles/short', role);
  external.hold({ pid: leader.process.pid ?? expect.unreachable(), operation: 'revoke', role: 'short' }, 'received');
  const { leaseId, username } = parseCredential(await leader.client.send('GET', 'database/creds/short'));
  await external.allArrived();
  const { data } = await leader.client.send('POST', 'sys/leases/lookup', { lease_id: leaseId });
  expect(data).toMatchObject({ renewable: false });
  external.release(() => true);
  await waitUntil(() => !external.accounts.has(username), 'the account is revoked');
});

test('revokes an account that is created after its mount was disabled', async () => {
  const [node = expect.unreachable(), witness = expect.unreachable()] = cluster.nodes;
  external.hold({ pid: node.process.pid ?? expect.unreachable(), operation: 'create', role: 'late' }, 'received');
  await witness.client.send('POST', 'database/roles/late', { db_name: 'outside', creation_statements: 'any' });
  const response = tryCall(node, 'GET', 'database/creds/late');
  await external.allArrived();
  await witness.client.send('DELETE', 'sys/mounts/database');
  await waitUntil(async () => {
    const listed = await witness.call('GET', 'sys/leases/lookup/database/creds?list=true');
    return listed.status === 404;
  }, 'no lease is left');
  external.release(() => true);
  await external.allCompleted((call) => call.endsWith(' create late'));
  expect((await response)?.status).toBeGreaterThanOrEqual(400);
  await waitUntil(() => external.accounts.size === 0, 'no external account is left');
});
