// Nodes store records under a clock that is four years ahead. The tests run after the rewind, and only advance the
// time.
import { readFileSync } from 'node:fs';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { computePasscode, createMfaUser, type MfaUser } from '../../../support/login-mfa.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import { subscribeToEvents, type TestSubscriber } from '../../../support/subscriber.fixture.ts';
import { startWebhookReceiver } from '../../api/events/receiver.fixture.ts';

const hourMs = 3_600_000;
const errorMs = 4 * 8_760 * hourMs;
const opened = new AsyncDisposableStack();
let node: TestNode;
/** Issues the invitation, which needs TLS, and serves as the source Vault. */
let tlsNode: TestNode;
let user: MfaUser;
let events: { readonly token: string; readonly subscriber: TestSubscriber };
let isRewound = false;
let advancedMs = 0;

async function write(path: string, fields: object = {}, target = node) {
  return await target.client.send('PUT', path, { ...fields });
}

const read = async (path: string, field: string, target = node) =>
  getAt((await target.call('GET', path)).body, `data.${field}`);

function advance(ms: number): void {
  advancedMs += ms;
  node.advance(ms);
}

async function logIn(passcode: string): Promise<string> {
  const id = getAt(await write('auth/userpass/login/ann', { password: 'pw' }), 'auth.mfa_requirement.mfa_request_id');
  const body = { mfa_request_id: id, mfa_payload: { [user.methodId]: [passcode] } };
  return (await node.call('PUT', 'sys/mfa/validate', { body })).text;
}

async function lockOutMfaUser(): Promise<void> {
  await write('sys/auth/userpass', { type: 'userpass' });
  const method = await write('identity/mfa/method/totp', { issuer: 'a', period: 600, max_validation_attempts: 1 });
  const methodId = String(getAt(method, 'data.method_id'));
  const accessor = String(await read('sys/auth', 'userpass/.accessor'));
  user = await createMfaUser(write, { name: 'ann', accessor, methodId });
  await write('identity/mfa/login-enforcement/all', { mfa_method_ids: [methodId], auth_method_types: 'userpass' });
  await logIn('abcdef');
}

async function publishEvents(): Promise<void> {
  const receiver = opened.use(
    await startWebhookReceiver((response) => response.writeHead(isRewound ? 200 : 500).end()),
  );
  await write('sys/mounts/secret', { type: 'kv' });
  await write('sys/events/webhooks/a', { ...receiver.fields, event_types: 'kv*' });
  const token = String(getAt(await write('auth/token/create', { ttl: '24h' }), 'auth.client_token'));
  events = { token, subscriber: opened.adopt(await subscribeToEvents(node, 'kv*', token), ({ close }) => close()) };
  for (const name of ['a', 'b']) await write(`secret/${name}`, { name });
  await waitUntil(async () => receiver.requests.length > 1);
}

beforeAll(async () => {
  tlsNode = opened.adopt(await startTestNode({ hasTls: true }), (one) => one.close());
  node = opened.adopt(await startTestNode(), (one) => one.close());
  for (const one of [node, tlsNode]) one.advance(errorMs);
  await lockOutMfaUser();
  await publishEvents();
  await write('sys/cluster/invite', { ttl: '1h' }, tlsNode);
  await write('sys/regions/waiver', { ttl: '1h' });
  await write('sys/forwarding', {
    address: tlsNode.http,
    ca_cert: readFileSync(tlsNode.caFile, 'utf8'),
    honour_tokens: false,
  });
  await write('sys/forwarding/mounts/held', { hold: true, hold_for: 60 });
  for (const one of [node, tlsNode]) {
    one.clockErrorMs = -errorMs;
    await withProofFile(one.config.dataDirectory, (key) => write('sys/time/rewind', { key }, one));
  }
  isRewound = true;
});
afterAll(() => opened.disposeAsync());

test('a subscription continues, and replays events that are dated in the future', async () => {
  const { token, subscriber } = events;
  await write('secret/c', { name: 'c' });
  const first = await subscriber.next();
  const second = await subscriber.next();
  const third = await subscriber.next();
  const replay = opened.adopt(await subscribeToEvents(node, 'kv*', token, `&after=${first.id}`), ({ close }) =>
    close(),
  );
  expect([await replay.next(), await replay.next()]).toEqual([second, third]);
});

test('a hold on a forwarded mount ends, also if another mount changes', async () => {
  await write('sys/forwarding/mounts/other');
  advance(60_000);
  await expect.poll(() => read('sys/forwarding', 'mounts.held/.hold')).toBe(false);
});

test('a webhook is retried', async () => {
  advance(60_000);
  await expect.poll(() => read('sys/events/webhooks/a', 'delivered')).toBeGreaterThan(0);
});

test('an MFA lockout keeps its duration', async () => {
  expect(await logIn('abcdef')).toMatch(/try again in \d{1,3}s/);
  advance(hourMs);
  expect(await logIn(computePasscode(user.url, Date.now() + advancedMs))).toContain('client_token');
});

test('an invitation and a waiver expire', async () => {
  advance(hourMs);
  expect(await read('sys/regions/waiver', 'expire_time')).toBe('');
  const [invite] = Object.values((await read('sys/cluster/invites?list=true', 'key_info', tlsNode)) ?? {});
  expect(Date.parse(String(getAt(invite, 'expires_at')))).toBeLessThan(Date.now() + 2 * hourMs);
});
