// The first rule of "Joining the cluster" in SECURITY.md.
import { X509Certificate } from 'node:crypto';
import { readInvite } from '@lockstep/engine-system/cluster-state';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { decodeJoinToken, deriveJoinKey, encodeJoinToken } from '@lockstep/server/features/cluster/members/join-token';
import { clusterMounts } from '@lockstep/storage/mounts';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { buildAdmitRequest, generateJoiningNode, type JoiningNode } from '../../../support/joining-node.fixture.ts';
import type { TestResponse } from '../../../support/test-client.ts';

const node = await startTestNode({ hasTls: true });
const invitePolicy = 'path "sys/cluster/invite" { capabilities = ["update", "sudo"] }';
const minuteMs = 60_000;
let lastId = 100;

beforeAll(() => node.data('POST', 'sys/auth/userpass', { type: 'userpass' }));
afterAll(() => node.close());
afterEach(async () => {
  for (const name of await listLearners()) await node.data('POST', 'sys/cluster/remove', { node: name });
});

interface Administrator {
  /** The name of her user and of her policy. */
  readonly name: string;
  readonly token: string;
  readonly entityId: string;
}

async function logInAdministrator(): Promise<Administrator> {
  const name = `admin-${++lastId}`;
  const password = 'a long password';
  await node.data('PUT', `sys/policies/acl/${name}`, { policy: invitePolicy });
  await node.data('POST', `auth/userpass/users/${name}`, { password, token_policies: [name], token_ttl: '8h' });
  const { auth } = await node.data('POST', `auth/userpass/login/${name}`, { password });
  return { name, token: Object(auth).client_token, entityId: Object(auth).entity_id };
}

async function invite(token: string, body: { readonly [name: string]: string } = {}): Promise<string> {
  const response = await node.call('POST', 'sys/cluster/invite', { token, body });
  expect(response.status, response.text).toBe(200);
  return Object(response.body['data']).token;
}

const generateNode = (): Promise<JoiningNode> => generateJoiningNode(++lastId);

function admit(joinToken: string, joining: JoiningNode): Promise<TestResponse> {
  return node.call('POST', 'sys/cluster/admit', { token: '', body: buildAdmitRequest(joinToken, joining) });
}

async function listLearners(): Promise<readonly string[]> {
  const members = await node.listMembers();
  return members.filter((member) => member.endsWith(' learner')).map((member) => member.replace(' learner', ''));
}

function expectDenied({ status, text }: TestResponse, reason: string): void {
  expect([status, text]).toEqual([403, expect.stringContaining(reason)]);
}

const revoke = ({ token }: Administrator): Promise<unknown> => node.data('POST', 'auth/token/revoke', { token });

describe('a join token ends with its author', () => {
  test.each<readonly [string, (author: Administrator) => Promise<unknown>]>([
    ['she is removed', ({ name }) => node.data('POST', `sys/users/${name}/remove`, {})],
    ['she is contained', ({ entityId }) => node.data('POST', 'sys/containment/contain', { principal: entityId })],
    ['her token is revoked', revoke],
    [
      'her entity is disabled',
      ({ entityId }) => node.data('POST', `identity/entity/id/${entityId}`, { disabled: true }),
    ],
    [
      'she loses sudo',
      ({ name }) => node.data('PUT', `sys/policies/acl/${name}`, { policy: invitePolicy.replace(', "sudo"', '') }),
    ],
  ])('when %s', async (_, end) => {
    const author = await logInAdministrator();
    const used = await invite(author.token);
    const unused = await invite(author.token);
    const member = await generateNode();
    expect((await admit(used, member)).status).toBe(200);

    await end(author);

    expectDenied(await admit(unused, await generateNode()), 'the invitation has ended with its author');
    expect(await listLearners()).toEqual([member.name]);
    const { key_info: invitations } = await node.data('LIST', 'sys/cluster/invites');
    expect(Object(invitations)[decodeJoinToken(unused).inviteId]).toMatchObject({ ended: true, note: '' });
  });

  test('also if a failed attempt has already bound it to a node', async () => {
    const author = await logInAdministrator();
    const joinToken = await invite(author.token);
    const first = await generateNode();
    await admit(await invite(node.rootToken), first);
    // Two members cannot share a key, so this attempt uses the invitation and adds no member.
    const second = { ...(await generateNode()), csr: first.csr };
    expect((await admit(joinToken, second)).text).toContain('two members may not have the same key');
    await node.data('POST', 'sys/cluster/remove', { node: first.name });

    await revoke(author);

    expectDenied(await admit(joinToken, second), 'the invitation has ended with its author');
    expect(await listLearners()).toEqual([]);
  });

  test('also while the membership change is on its way to the leader', async () => {
    const author = await logInAdministrator();
    const joinToken = await invite(author.token);
    const { consensus } = node.server.context;
    const { changeMembership } = consensus;
    const restore = (): unknown => Object.assign(consensus, { changeMembership });
    const delayed: typeof changeMembership = (request, done) => {
      restore();
      void revoke(author).then(() => changeMembership(request, done));
    };
    Object.assign(consensus, { changeMembership: delayed });
    onTestFinished(() => void restore());

    expectDenied(await admit(joinToken, await generateNode()), 'the invitation has ended with its author');
    expect(await listLearners()).toEqual([]);
  });

  test('also for a retry that overtakes the second check', async () => {
    const author = await logInAdministrator();
    const joinToken = await invite(author.token);
    const joining = await generateNode();
    const { consensus } = node.server.context;
    const { changeMembership, members } = consensus;
    onTestFinished(() => void Object.assign(consensus, { changeMembership, members }));
    const adding = Promise.withResolvers<Parameters<typeof changeMembership>>();
    const listing = Promise.withResolvers<Parameters<typeof members>>();
    Object.assign(consensus, {
      changeMembership: (...args: Parameters<typeof changeMembership>) => adding.resolve(args),
    });
    const first = admit(joinToken, joining);
    const [change, resumeFirst] = await adding.promise;
    // The retry passes the first check, and then waits for the leader's list of members.
    Object.assign(consensus, { members: (...args: Parameters<typeof members>) => listing.resolve(args) });
    const retry = admit(joinToken, joining);
    const [resumeRetry] = await listing.promise;
    Object.assign(consensus, { changeMembership, members });

    await revoke(author);
    const outcome = await new Promise<Parameters<typeof resumeFirst>[0]>((resolve) =>
      changeMembership(change, resolve),
    );
    members(resumeRetry);
    const retried = await retry;
    resumeFirst(outcome);

    expectDenied(await first, 'the invitation has ended with its author');
    expect(retried.status).toBe(403);
  });

  test('and expires no later than her token', async () => {
    const author = await logInAdministrator();
    const { body } = await node.call('POST', 'sys/cluster/invite', { token: author.token, body: { ttl: '24h' } });
    const { expire_time: tokenEnd } = await node.data('POST', 'auth/token/lookup', { token: author.token });
    expect(Date.parse(Object(body['data']).expires_at)).toBe(Date.parse(String(tokenEnd)));
    expect(body['warnings']).toEqual([expect.stringContaining('expires with your token')]);
  });

  test.each([[{ type: 'batch' }], [{ num_uses: 5 }]])('so a token with %j cannot create one', async (settings) => {
    const { name } = await logInAdministrator();
    const { auth } = await node.data('POST', 'auth/token/create', { policies: [name], ...settings });
    const { status, text } = await node.call('POST', 'sys/cluster/invite', { token: Object(auth).client_token });
    expect([status, text]).toEqual([400, expect.stringContaining('use a service token without a use limit')]);
  });

  test('whatever its note says', async () => {
    const author = await logInAdministrator();
    const note = 'auto-join: https://127.0.0.1:2';
    const joinToken = await invite(author.token, { note });
    const { key_info: invitations } = await node.data('LIST', 'sys/cluster/invites');
    expect(Object(invitations)[decodeJoinToken(joinToken).inviteId]).toMatchObject({ note, ended: false });
    await revoke(author);
    expectDenied(await admit(joinToken, await generateNode()), 'the invitation has ended with its author');
  });
});

describe('a retry', () => {
  test('obtains a certificate for the same names', async () => {
    const joinToken = await invite(node.rootToken);
    const joining = await generateNode();
    const readNames = async (): Promise<unknown> => {
      const { body } = await admit(joinToken, joining);
      return new X509Certificate(Object(body['data']).certificate).subjectAltName;
    };
    expect(await readNames()).toBe(await readNames());
    expect(await listLearners()).toEqual([joining.name]);
  });

  test.each([
    [{ name: 'other' }],
    [{ apiAddress: 'https://127.0.0.9:2' }],
    [{ grpcAddress: '127.0.0.9:3' }],
    [{ peerAddress: '127.0.0.9:1' }],
  ])('is refused with %j, also with a new join token', async (change) => {
    const joinToken = await invite(node.rootToken);
    const joining = await generateNode();
    await admit(joinToken, joining);
    for (const token of [joinToken, await invite(node.rootToken)]) {
      const { status, text } = await admit(token, { ...joining, ...change });
      expect([status, text]).toEqual([
        400,
        expect.stringContaining('is a member already, with another name or address'),
      ]);
    }
  });

  test('obtains only the names of the request that wins a race', async () => {
    const joinToken = await invite(node.rootToken);
    const joining = await generateNode();
    const addresses = [2, 3, 4, 5].map((host) => `https://127.0.0.${host}:2`);
    const responses = await Promise.all(addresses.map((apiAddress) => admit(joinToken, { ...joining, apiAddress })));
    const { members } = await node.data('GET', 'sys/cluster/members');
    const member = Object(members).find(({ name }: JoiningNode) => name === joining.name);
    expect(addresses.filter((_, at) => responses[at]?.status === 200)).toEqual([member.api_address]);
  });

  test('needs a new join token once the first has expired, and the member stays', async () => {
    const joinToken = await invite(node.rootToken, { ttl: '5m' });
    const joining = await generateNode();
    await admit(joinToken, joining);
    node.advance(6 * minuteMs);
    expectDenied(await admit(joinToken, joining), 'the invitation expired at');
    expect(await listLearners()).toEqual([joining.name]);
    expect((await admit(await invite(node.rootToken), joining)).status).toBe(200);
  });
});

test('a join token of 0.1.0-rc.2, which has no author, works for ten minutes', async () => {
  const inviteWithoutAuthor = async (): Promise<string> => {
    const joinToken = await invite(node.rootToken, { ttl: '24h' });
    const { inviteId: id, secret, expiresMs } = decodeJoinToken(joinToken);
    const createdMs = expiresMs - 24 * 60 * minuteMs;
    const invitation = { id, key: deriveJoinKey(secret), note: 'rack 2', isVoter: true, createdMs, expiresMs };
    const fact = systemFacts.encode({ type: 'inviteCreated', ...invitation });
    await node.runtime.recordFacts({ facts: [{ mount: clusterMounts.system, factVersion: 13, fact }], expects: [] });
    return joinToken;
  };
  const early = await inviteWithoutAuthor();
  const late = await inviteWithoutAuthor();
  expect((await admit(early, await generateNode())).status).toBe(200);
  node.advance(11 * minuteMs);
  expectDenied(await admit(late, await generateNode()), 'the invitation expired at');
});

test('a join token of 0.1.0-rc.2 cannot name an author in its note', async () => {
  const joinToken = await invite(node.rootToken, { ttl: '24h' });
  const { inviteId: id, secret, expiresMs } = decodeJoinToken(joinToken);
  // A node of 0.1.0-rc.2 lists the stored note of any invitation, and stores any note that its caller sends.
  const { note, createdMs } = readInvite(node.runtime.state(clusterMounts.system), id) ?? expect.unreachable();
  const forged = { id: 'f'.repeat(16), key: deriveJoinKey(secret), note, isVoter: true, createdMs, expiresMs };
  const fact = systemFacts.encode({ type: 'inviteCreated', ...forged });
  await node.runtime.recordFacts({ facts: [{ mount: clusterMounts.system, factVersion: 13, fact }], expects: [] });
  node.advance(11 * minuteMs);
  const forgedToken = encodeJoinToken({ ...decodeJoinToken(joinToken), inviteId: forged.id });
  expect((await admit(forgedToken, await generateNode())).status).toBe(403);
});
