import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { TestCallOptions } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';

// A wrapped response is hidden from intermediaries and can be unwrapped only once.
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv-v2' } });
  await node.call('POST', 'secret/data/app', { body: { data: { password: 'hidden-one' } } });
});
afterAll(() => node.close());

interface WrapInfo {
  readonly token: string;
  readonly ttl: number;
  readonly creation_path: string;
}

async function wrap(method: string, path: string, call: TestCallOptions = {}): Promise<WrapInfo> {
  const response = await node.call(method, path, { ...call, headers: { 'X-Vault-Wrap-TTL': '5m' } });
  expect([response.status, response.text]).toEqual([200, expect.not.stringContaining('hidden')]);
  expect(response.body['data']).toBeNull();
  return response.body['wrap_info'] as WrapInfo;
}

const unwrap = async (call: TestCallOptions) => await node.call('POST', 'sys/wrapping/unwrap', call);

describe.each(['as the caller', 'in the body'])('a wrapped response, with the wrapping token %s', (placement) => {
  const present = (token: string): TestCallOptions =>
    placement === 'as the caller' ? { token, body: {} } : { body: { token } };

  test('can be unwrapped only once', async () => {
    const info = await wrap('GET', 'secret/data/app');
    expect(info).toMatchObject({ ttl: 300, creation_path: 'secret/data/app' });
    const lookup = await node.call('POST', 'sys/wrapping/lookup', { token: '', body: { token: info.token } });
    expect(lookup.body['data']).toMatchObject({ creation_path: 'secret/data/app', creation_ttl: 300 });
    const { status, body } = await unwrap(present(info.token));
    expect([status, body['data']]).toEqual([200, expect.objectContaining({ data: { password: 'hidden-one' } })]);
    expect((await unwrap(present(info.token))).status).toBeGreaterThanOrEqual(400);
  });
});

test('a wrapping token can do nothing else', async () => {
  const { token } = await wrap('GET', 'secret/data/app');
  expect((await node.call('GET', 'secret/data/app', { token })).status).toBe(403);
});

test('rewrapping replaces the wrapping token', async () => {
  const first = await wrap('POST', 'sys/wrapping/wrap', { body: { any: 'hidden-two' } });
  const response = await node.call('POST', 'sys/wrapping/rewrap', { body: { token: first.token } });
  const second = response.body['wrap_info'] as WrapInfo;
  expect((await unwrap({ body: { token: first.token } })).status).toBe(400);
  expect((await unwrap({ body: { token: second.token } })).body['data']).toEqual({ any: 'hidden-two' });
});

test.each(['unwrap', 'rewrap'])('only one of cubbyhole/response and a concurrent %s succeeds', async (action) => {
  for (let round = 0; round < 5; round++) {
    const { token } = await wrap('GET', 'secret/data/app');
    const responses = await Promise.all([
      node.call('GET', 'cubbyhole/response', { token }),
      node.call('POST', `sys/wrapping/${action}`, { body: { token } }),
    ]);
    expect(responses.filter(({ status }) => status === 200)).toHaveLength(1);
  }
});

test('a rewrap that loses a race stores no token', async () => {
  const listAccessors = async (): Promise<readonly string[]> =>
    ((await node.call('LIST', 'auth/token/accessors')).body['data'] as { keys: string[] }).keys;
  const { token } = await wrap('GET', 'secret/data/app');
  const before = await listAccessors();
  await Promise.all(Array.from({ length: 8 }, () => node.call('POST', 'sys/wrapping/rewrap', { body: { token } })));
  expect((await listAccessors()).filter((accessor) => !before.includes(accessor))).toHaveLength(1);
});

test('rejects wrapping without a TTL', async () => {
  const { status, text } = await node.call('POST', 'sys/wrapping/wrap', { body: { a: 1 } });
  expect([status, text]).toEqual([400, expect.stringContaining('requires response wrapping')]);
});

test('a cubbyhole is private to its token and is deleted with it', async () => {
  const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
  const { client_token: token } = created.body['auth'] as { readonly client_token: string };
  expect((await node.call('POST', 'cubbyhole/my/own', { token, body: { a: 'b' } })).status).toBe(204);
  expect((await node.call('GET', 'cubbyhole/my/own', { token })).body['data']).toEqual({ a: 'b' });
  expect((await node.call('LIST', 'cubbyhole/my', { token })).body['data']).toEqual({ keys: ['own'] });
  expect((await node.call('GET', 'cubbyhole/my/own')).status).toBe(404);
  const readSweptCount = async (): Promise<number> => {
    const { text } = await node.call('GET', 'sys/metrics', { token: node.metricsToken });
    return Number(/^lockstep_swept_keys_total (\d+)$/m.exec(text)?.[1]);
  };
  const before = await readSweptCount();
  await node.call('POST', 'auth/token/revoke-self', { token, body: {} });
  await waitUntil(async () => (await readSweptCount()) > before);
});

// The Ruby gem's `logical.unwrap` works this way.
test('cubbyhole/response returns the wrapped response as JSON text, once', async () => {
  const { token } = await wrap('POST', 'auth/token/create', { body: { policies: ['default'] } });
  const { body } = await node.call('GET', 'cubbyhole/response', { token });
  expect(body['data']).toEqual({ response: expect.any(String) });
  const { auth } = JSON.parse((body['data'] as { response: string }).response);
  expect((await node.call('GET', 'auth/token/lookup-self', { token: auth.client_token })).status).toBe(200);
  expect((await node.call('GET', 'cubbyhole/response', { token })).status).toBe(403);
  expect((await unwrap({ body: { token } })).status).toBe(400);
});

test('an ordinary token that writes cubbyhole/response does not become a wrapping token', async () => {
  const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'], num_uses: 2 } });
  const token = (created.body['auth'] as { client_token: string }).client_token;
  const forged = { raw: { contentType: 'text/html', body: 'forged' } };
  expect((await node.call('POST', 'cubbyhole/response', { token, body: forged })).status).toBe(204);
  const { status, text } = await unwrap({ body: { token } });
  expect([status, text]).toEqual([400, expect.stringContaining('wrapping token is not valid')]);
  expect((await node.call('GET', 'cubbyhole/response', { token })).body['data']).toEqual(forged);
});
