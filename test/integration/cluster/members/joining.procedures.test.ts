import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { decodeJoinToken, encodeJoinToken } from '@lockstep/server/features/cluster/members/join-token';
import { failedJoinsPerAddressMax, unusedInvitesMax } from '@lockstep/server/features/cluster/members/limits';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { callClusterRpc } from '../../../support/cluster/cluster-rpc.ts';

// Tests node admission, rejection and dry runs. Each node runs in its own process.
const cluster = await TestCluster.create({ nodes: 0 });
let first: TestNode;
let second: TestNode;

beforeAll(async () => {
  first = await cluster.bootstrap('node-1');
  // Delay autopilot, so that only the tests promote nodes.
  await first.data('POST', 'sys/storage/raft/autopilot/configuration', { server_stabilization_time: '24h' });
  second = await cluster.createNode('node-2');
});
afterAll(() => cluster.close());

async function createInvitation(fields: { readonly [name: string]: unknown } = {}): Promise<{
  readonly id: string;
  readonly token: string;
  readonly expiresMs: number;
}> {
  const { id, token, expires_at } = await first.data('POST', 'sys/cluster/invite', fields);
  return { id: String(id), token: String(token), expiresMs: Date.parse(String(expires_at)) };
}

/** Sends a join token to a waiting node over gRPC, and returns the response or the error text. */
async function sendJoinToken(node: TestNode, token: string, isDryRun = false): Promise<unknown> {
  return await callClusterRpc(node, 'Join', { token, dry_run: isDryRun }, 'anybody').catch((error: unknown) =>
    String(error),
  );
}

describe('rejects a joining node', () => {
  let candidate: TestNode;
  beforeAll(async () => {
    candidate = await cluster.createNode('candidate');
    await candidate.open();
    await candidate.until('it waits', async () =>
      String(await sendJoinToken(candidate, 'none')).includes('join token'),
    );
  });

  test('whose token is malformed, truncated, or has the wrong secret or CA', async () => {
    const { token } = await createInvitation();
    expect(await sendJoinToken(candidate, 'hvs.something')).toContain('join token must begin with lockstep-join-1.');
    expect(await sendJoinToken(candidate, token.slice(0, -9))).toContain('join token is malformed');
    const read = decodeJoinToken(token);
    const other = decodeJoinToken((await createInvitation()).token);
    expect(await sendJoinToken(candidate, encodeJoinToken({ ...read, secret: other.secret }))).toContain(
      'the invitation is not known, or the proof does not belong to it',
    );
    expect(await sendJoinToken(candidate, encodeJoinToken({ ...read, clusterId: '0'.repeat(32) }))).toContain(
      'the proof does not',
    );
    expect(await sendJoinToken(candidate, encodeJoinToken({ ...read, pin: '0'.repeat(64) }))).toContain(
      'its certificate was not issued by the CA in the join token',
    );
    expect(await first.listMembers()).toEqual(['node-1 voter']);
  });

  test('whose invitation is revoked or expired', async () => {
    const revoked = await createInvitation();
    expect(await callClusterRpc(first, 'RevokeInvite', { id: revoked.id })).toEqual({});
    expect(await sendJoinToken(candidate, revoked.token)).toContain('the invitation is not known');
    const short = await createInvitation({ ttl: '1s' });
    await first.until('the invitation expires', () => Promise.resolve(Date.now() > short.expiresMs + 50));
    expect(await sendJoinToken(candidate, short.token)).toContain('the invitation expired at');
    expect(await first.listMembers()).toEqual(['node-1 voter']);
  });

  test('whose token was used by another node', async () => {
    const { token, id } = await createInvitation({ note: 'for node-2' });
    expect(await sendJoinToken(candidate, token, true)).toMatchObject({ dry_run: true, allowed: true });
    await second.startWithToken(token);
    await second.waitUntilServing();
    expect(await sendJoinToken(candidate, token)).toContain('the invitation was used by another node: each is for one');
    const { key_info_json: info } = await callClusterRpc(first, 'ListInvites', {});
    expect(JSON.parse(String(info))[id]).toMatchObject({ note: 'for node-2', used_by: expect.stringMatching(/^\d+$/) });
    expect(await first.listMembers()).toEqual(['node-1 voter', 'node-2 learner']);
  });

  test('without an invitation, and rate-limits it after ten attempts in a minute', async () => {
    const bogus = { invite: 'a', csr: 'a', proof: 'a', node: 1, incarnation: 1, name: 'a' };
    const claim = { ...bogus, peer_address: 'a:1', api_address: 'https://a:1', grpc_address: 'a:1' };
    const statuses = new Set<number>();
    for (let attempt = 0; attempt <= failedJoinsPerAddressMax; attempt++)
      statuses.add((await second.call('POST', 'sys/cluster/admit', { body: claim })).status);
    expect([...statuses]).toEqual([403, 429]);
    // A valid invitation from the same address is not rate-limited.
    expect(await sendJoinToken(candidate, (await createInvitation()).token, true)).toMatchObject({
      dry_run: true,
      allowed: true,
    });
  });

  test('that is already a member', async () => {
    const { token } = await createInvitation();
    await expect(callClusterRpc(second, 'Join', { token })).rejects.toThrow(
      'this node is a member of its cluster already',
    );
  });
});

test.each([
  [{ ttl: '0s' }, 'ttl must be from 1 to 604800 seconds'],
  [{ ttl: '604801s' }, 'ttl must be from 1 to 604800 seconds'],
  [{ note: 'x'.repeat(257) }, 'note'],
])('rejects an invitation with invalid fields (%#)', async (fields, reason) => {
  const { status, text } = await first.call('POST', 'sys/cluster/invite', { body: fields });
  expect([status, text]).toEqual([400, expect.stringContaining(reason)]);
});

test('a join token never appears in the audit log, node logs or invitation list', async () => {
  const { token, id } = await createInvitation({ ttl: '604800s', note: 'x'.repeat(256) });
  const { secret } = decodeJoinToken(token);
  const audited = readFileSync(join(first.folder, 'audit.log'), 'utf8');
  expect(audited).toContain('sys/cluster/invite');
  expect(audited).toContain('sys/cluster/admit');
  const listing = (await first.call('LIST', 'sys/cluster/invites')).text;
  expect(listing).toContain(id);
  for (const text of [audited, first.logged, second.logged, listing]) {
    expect(text).not.toContain(token);
    for (const encoding of ['hex', 'base64', 'base64url'] as const)
      expect(text).not.toContain(secret.reveal().toString(encoding));
  }
});

test('limits the number of unused invitations', async () => {
  const listInviteIds = async (): Promise<readonly unknown[]> => {
    const { keys } = await first.data('LIST', 'sys/cluster/invites');
    return Array.isArray(keys) ? keys : [];
  };
  const refusals: string[] = [];
  for (let count = 0; count <= unusedInvitesMax && refusals.length === 0; count++) {
    const { status, text } = await first.call('POST', 'sys/cluster/invite', { body: {} });
    if (status !== 200) refusals.push(text);
  }
  expect(refusals).toEqual([expect.stringContaining(`there are already ${unusedInvitesMax} unused invitations`)]);
  for (const id of await listInviteIds()) await first.data('DELETE', `sys/cluster/invites/${String(id)}`);
  expect((await first.call('POST', 'sys/cluster/invite', { body: {} })).status).toBe(200);
});

describe('membership change planning', () => {
  test('a dry run returns the same plan over HTTP and gRPC and changes nothing', async () => {
    const before = await first.listMembers();
    const cases: readonly (readonly [string, string, { readonly node?: string }])[] = [
      ['Promote', 'promote', { node: 'node-2' }],
      ['Remove', 'remove', { node: 'node-2' }],
      ['Demote', 'demote', { node: 'node-1' }],
      ['Leave', 'leave', {}],
      ['Invite', 'invite', {}],
    ];
    for (const [method, path, fields] of cases) {
      const grpc = await callClusterRpc(first, method, { ...fields, dry_run: true });
      const http = await first.data('POST', `sys/cluster/${path}`, { ...fields, dry_run: true });
      expect(http).toMatchObject({ dry_run: true, allowed: grpc['allowed'] });
      expect(grpc['after']).toMatchObject({ quorum: Object(http['after']).quorum });
    }
    expect(await callClusterRpc(first, 'Transfer', { dry_run: true })).toMatchObject({ allowed: false });
    expect(await callClusterRpc(first, 'Leave', { dry_run: true })).toMatchObject({
      allowed: false,
      refusals: [expect.objectContaining({ reason: 'last-voter' })],
    });
    expect(await first.listMembers()).toEqual(before);
  });

  test('rejects a change that would lose the quorum', async () => {
    const last = await first.call('POST', 'sys/cluster/leave', { body: {} });
    expect([last.status, last.text]).toEqual([400, expect.stringContaining('"reason":"last-voter"')]);
    const third = await cluster.createNode('node-3');
    await third.joinThrough(first);
    for (const node of [second, third]) await node.waitUntilVoter(first);
    await third.process.kill();
    await first.until('the killed node is reported unreachable', async () => {
      const { quorum } = await first.data('GET', 'sys/cluster/members');
      return Object(quorum).failures_left === 0;
    });
    for (const verb of ['Remove', 'Demote'])
      await expect(callClusterRpc(first, verb, { node: 'node-2' })).rejects.toThrow(
        'only 1 of 2 voters would be able to store writes, and the quorum is 2: node-3 has been unreachable',
      );
    expect(await first.listMembers()).toEqual(['node-1 voter', 'node-2 voter', 'node-3 voter']);
    expect(await callClusterRpc(first, 'Remove', { node: 'node-3' })).toMatchObject({ allowed: true });
    expect(await first.listMembers()).toEqual(['node-1 voter', 'node-2 voter']);
  });
});

test("demotion and promotion update a member's intended role", async () => {
  const isIntendedVoter = async (): Promise<unknown> => {
    const members: unknown = (await first.data('GET', 'sys/cluster/members'))['members'];
    return Array.isArray(members) ? members.find(({ name }) => name === 'node-2')?.is_intended_voter : undefined;
  };
  await second.waitUntilVoter(first);
  expect(await isIntendedVoter()).toBe(true);
  await first.data('POST', 'sys/cluster/demote', { node: 'node-2' });
  expect(await isIntendedVoter()).toBe(false);
  await first.data('POST', 'sys/cluster/promote', { node: 'node-2' });
  expect(await isIntendedVoter()).toBe(true);
});

describe('a node whose disk was wiped', () => {
  test('does not start if it has its key but no log', async () => {
    const lost = await cluster.createNode('node-4');
    await lost.joinThrough(first);
    await lost.process.stop();
    for (const name of ['log', 'state', 'NODE']) rmSync(join(lost.folder, 'data', name), { recursive: true });
    await lost.open();
    expect(await lost.waitForExit()).toBe(65);
    expect(lost.logged).toContain('is incomplete: its log is gone');
    expect(existsSync(join(lost.folder, 'data', 'log', 'CURRENT'))).toBe(false);
  });

  test('cannot reuse its token, and rejoins under a new id', async () => {
    const lost = await cluster.createNode('node-5');
    await lost.joinThrough(first);
    const readNodeId = (): unknown =>
      JSON.parse(readFileSync(join(lost.folder, 'data', 'identity', 'node.json'), 'utf8')).node;
    const before = readNodeId();
    await lost.process.stop();
    rmSync(join(lost.folder, 'data'), { recursive: true });
    await lost.open();
    expect(await lost.waitForExit()).toBe(1);
    expect(lost.logged).toContain('the invitation was used by another node');
    await lost.joinThrough(first);
    expect(readNodeId()).not.toBe(before);
    const twice = await first.call('POST', 'sys/cluster/remove', { body: { node: 'node-5' } });
    expect([twice.status, twice.text]).toEqual([400, expect.stringContaining('is the name of 2 members: give the id')]);
    await first.data('POST', 'sys/cluster/remove', { node: String(before) });
    expect((await first.listMembers()).filter((member) => member.startsWith('node-5'))).toEqual(['node-5 learner']);
  });
});
