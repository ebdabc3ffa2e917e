import { readFileSync } from 'node:fs';
import { requestBreakGlassToken } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readTestConfig } from '@lockstep/server/node/config/config.fixture';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

const option = 'disable_unauthed_generate_root_endpoints';
const attempt = 'sys/generate-root/attempt';
const update = 'sys/generate-root/update';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ init: { recovery_shares: 1, recovery_threshold: 1 } });
});
afterAll(() => node.close());

test('generate-root and rekey require a permitted token by default', async () => {
  const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
  const requests = [
    ['GET', attempt],
    ['PUT', attempt],
    ['PUT', update],
    ['DELETE', attempt],
    ['PUT', 'sys/rekey/init'],
  ] as const;
  for (const token of ['', 'unknown', Object(created.body['auth'])['client_token']])
    for (const [method, path] of requests) expect((await node.call(method, path, { token })).status).toBe(403);
  expect((await node.call('PUT', attempt, { token: '' })).text).toContain(option);
});

function breakGlass(at: TestNode, config = at.config, requests: { readonly key: string }[] = []) {
  return requestBreakGlassToken(config, Date.now, async (body) => {
    requests.push(body);
    const response = await at.call('PUT', 'sys/break-glass', { token: '', body });
    if (response.status !== 200) throw new Error(response.text);
    return Object(response.body['data'])['encrypted_token'];
  });
}

test('break-glass does not bypass key shares', async () => {
  await expect(breakGlass(node)).rejects.toThrow('this cluster has key shares');
});

test('break-glass requires the data directory and the seal, and its token expires', async ({ onTestFinished }) => {
  const own = await startTestNode();
  onTestFinished(() => own.close());
  const { dataDirectory, seals } = node.config;
  await expect(breakGlass(own, { ...own.config, dataDirectory })).rejects.toThrow('permission denied');
  expect(own.logged).not.toContain('break-glass-token-issued');
  await expect(breakGlass(own, { ...own.config, seals })).rejects.toThrow('the static key does not open');

  const requests: { readonly key: string }[] = [];
  const token = (await breakGlass(own, own.config, requests)).revealText();
  for (const body of [...requests, {}, { key: '../identity/node.key', seal: 'static' }])
    expect((await own.call('PUT', 'sys/break-glass', { body })).status).toBe(403);
  expect((await own.call('GET', 'auth/token/lookup-self', { token })).body).toMatchObject({
    data: { policies: ['root'], display_name: 'break-glass', renewable: false },
  });
  own.advance(3_601_000);
  await waitUntil(async () => (await own.call('GET', 'sys/mounts', { token })).status === 403);
});

test('break-glass can delete a rate limit that blocks every request', async ({ onTestFinished }) => {
  const own = await startTestNode();
  onTestFinished(() => own.close());
  const quota = 'sys/quotas/rate-limit/all';
  const created = await own.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
  await own.call('POST', quota, { body: { rate: 1, interval: '1h' } });
  await own.call('GET', 'sys/mounts');
  for (const token of ['', Object(created.body['auth'])['client_token']])
    expect((await own.call('DELETE', quota, { token })).status).toBe(429);

  const token = (await breakGlass(own)).revealText();
  expect((await own.call('GET', 'sys/mounts', { token })).status).toBe(429);
  expect((await own.call('DELETE', quota, { token })).status).toBe(204);
  expect((await own.call('GET', 'sys/mounts', { token })).status).toBe(200);
});

test('the option is a boolean of the HTTP listener', () => {
  const read = (name: 'http' | 'grpc', value: unknown) =>
    readTestConfig({ [name]: { address: '127.0.0.1:1', [option]: value } })[name];
  expect(read('http', false).allowsUnauthenticatedGenerateRoot).toBe(true);
  expect(read('http', true).allowsUnauthenticatedGenerateRoot).toBe(false);
  expect(() => read('http', 'no')).toThrow(`http.${option}`);
  expect(() => read('grpc', false)).toThrow(`grpc.${option}`);
});

test('an operator without any token restarts a node with the option and generates a root token', async () => {
  await node.call('POST', 'auth/token/revoke-self');
  await node.stop();
  const { http } = JSON.parse(readFileSync(node.configFile, 'utf8'));
  node.configure({ http: { ...http, [option]: false } });
  await node.open();
  await waitUntil(async () => (await node.call('GET', attempt, { token: '' })).status === 200);
  expect(node.logged).toContain('unauthenticated-generate-root');

  const { nonce, otp } = (await node.call('PUT', attempt, { token: '', body: {} })).body;
  const [key] = Object(node.initResponse['recovery_keys']);
  const { body } = await node.call('PUT', update, { token: '', body: { nonce, key } });
  const encoded = Buffer.from(String(body['encoded_token']), 'base64');
  const token = Buffer.from(encoded.map((byte, at) => byte ^ String(otp).charCodeAt(at))).toString();
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).body).toMatchObject({
    data: { policies: ['root'] },
  });
  expect((await node.call('PUT', 'sys/rekey/init', { token: '' })).status).toBe(403);
});
