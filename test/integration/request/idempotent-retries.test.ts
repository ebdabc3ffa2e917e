import { connect } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';

// A retry with the same idempotency key replaces the credential issued earlier. These tests check the reverse order: if
// the original request is delayed until after the retry, it must not replace the retry's credential.
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/pki', { body: { type: 'pki' } });
  await node.call('POST', 'pki/root/generate/internal', { body: { common_name: 'Root', key_type: 'ec', ttl: '100h' } });
  await node.call('POST', 'pki/roles/web', { body: { allow_any_name: true, key_type: 'ec', ttl: '1h' } });
});
afterAll(() => node.close());

const body = { common_name: 'a.example.com' };

async function issue(
  key: string,
  attempt?: number | string,
): Promise<{ readonly status: number; readonly serial: string; readonly text: string }> {
  const {
    status,
    body: response,
    text,
  } = await node.call('POST', 'pki/issue/web', {
    body,
    headers: { 'Idempotency-Key': key, ...(attempt !== undefined && { 'X-Lockstep-Attempt': String(attempt) }) },
  });
  const { serial_number: serial } = (response['data'] ?? {}) as { readonly [name: string]: string };
  return { status, serial: serial ?? '', text };
}

async function isLive(serial: string): Promise<boolean> {
  const { data } = (await node.call('GET', `pki/cert/${serial}`)).body as { data: { revocation_time: number } };
  return data.revocation_time === 0;
}

test('a retry after the response replaces the first certificate', async () => {
  const first = await issue('after');
  const second = await issue('after');
  expect([first.status, second.status]).toEqual([200, 200]);
  expect([await isLive(first.serial), await isLive(second.serial)]).toEqual([false, true]);
});

test('of two concurrent requests with the same key, one succeeds and the other must retry', async () => {
  let contended = 0;
  for (let pair = 0; contended === 0 && pair < 100; pair++) {
    const key = `at-once-${pair}`;
    const both = await Promise.all([issue(key), issue(key)]);
    const done = both.filter(({ status }) => status === 200);
    const refused = both.filter(({ status }) => status !== 200);
    // Expect at least one success. More than one request can succeed if the requests do not overlap, because the later
    // one is then an ordinary retry.
    expect(done.length).toBeGreaterThan(0);
    for (const { status, text } of refused)
      expect([status, text]).toEqual([503, expect.stringContaining('was applied concurrently')]);
    const live = await Promise.all(done.map(({ serial }) => isLive(serial)));
    expect(live.filter((item) => item).length).toBe(1);
    contended += refused.length;
  }
  expect(contended).toBeGreaterThan(0);
});

test.each([1, 2])('attempt %d does not replace the certificate of attempt 2', async (attempt) => {
  const held = await issue(`late-${attempt}`, 2);
  const late = await issue(`late-${attempt}`, attempt);
  expect([late.status, late.text]).toEqual([503, expect.stringContaining('attempt 2')]);
  expect(await isLive(held.serial)).toBe(true);
});

test.each([
  [1, 2],
  [Number.MAX_SAFE_INTEGER - 1, Number.MAX_SAFE_INTEGER],
  [undefined, 1],
  [2, undefined],
])('after attempt %s, attempt %s replaces the certificate', async (earlier, later) => {
  const first = await issue(`next-${earlier}`, earlier);
  const second = await issue(`next-${earlier}`, later);
  expect([await isLive(first.serial), await isLive(second.serial)]).toEqual([false, true]);
});

test('of concurrent attempts, the one with the highest number keeps its certificate', async () => {
  const [, last] = await Promise.all([1, 3, 2].map((attempt) => issue('race', attempt)));
  expect(last?.status).toBe(200);
  expect(await isLive(last?.serial ?? '')).toBe(true);
});

test('a late attempt of a write that issues nothing gets the stored reply', async () => {
  const send = (attempt: string) =>
    node.call('POST', 'identity/entity', {
      body: {},
      headers: { 'Idempotency-Key': 'a', 'X-Lockstep-Attempt': attempt },
    });
  const first = await send('2');
  expect(await send('1')).toMatchObject({ status: 200, body: { data: first.body['data'] } });
});

test.each(['0', '-1', '1.5', 'one', String(2 ** 53)])('rejects the attempt number %s', async (attempt) => {
  expect(await issue('malformed', attempt)).toMatchObject({
    status: 400,
    text: expect.stringContaining('x-lockstep-attempt'),
  });
});

test('a retry whose client has disconnected changes nothing', async () => {
  const { serial } = await issue('gone');
  const before = countDisconnects();
  await sendAndDisconnect('gone');
  await waitUntil(() => Promise.resolve(countDisconnects() > before));
  expect(await isLive(serial)).toBe(true);
});

function countDisconnects(): number {
  return node.audited.split('the client has disconnected').length - 1;
}

/** Sends an issue request and disconnects without waiting for the response. */
function sendAndDisconnect(key: string): Promise<void> {
  const [, host = '', port = ''] = /\/\/([\d.]+):(\d+)/.exec(node.http) ?? [];
  const text = JSON.stringify(body);
  const head = [
    'POST /v1/pki/issue/web HTTP/1.1',
    `Host: ${host}`,
    `X-Vault-Token: ${node.rootToken}`,
    `Idempotency-Key: ${key}`,
    `Content-Length: ${text.length}`,
  ];
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port), host);
    socket.on('error', reject);
    socket.write(`${head.join('\r\n')}\r\n\r\n${text}`, () => {
      socket.destroy();
      resolve();
    });
  });
}
