import { randomUUID } from 'node:crypto';
import { ChannelCredentials, Client, Metadata } from '@grpc/grpc-js';
import vault from 'node-vault';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { readPlaintextFromDisk } from '../../support/plaintext-on-disk.fixture.ts';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

// Clients store the token that a lookup or renewal returns. It must equal the presented token and must never be
// persisted or logged.
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

async function newToken(body: { readonly [name: string]: unknown } = {}): Promise<string> {
  const { body: created } = await node.call('POST', 'auth/token/create', { body: { policies: ['default'], ...body } });
  return String((created['auth'] as { readonly client_token: string }).client_token);
}

function getTokenId(response: { readonly body: { readonly [name: string]: unknown } }): unknown {
  return (response.body['data'] as { readonly id: unknown }).id;
}

async function callGrpc(name: 'LookupSelf' | 'RenewSelf', token: string): Promise<unknown> {
  const method = getServiceDefinition(loadProtos(), 'lockstep.auth.v1.TokenService')[name];
  if (method === undefined) throw new Error(`no ${name}`);
  const client = new Client(node.grpc, ChannelCredentials.createInsecure());
  const metadata = new Metadata();
  metadata.set('authorization', `Bearer ${token}`);
  try {
    return await new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        {},
        metadata,
        (fault, reply) => (fault === null ? resolve(reply) : reject(fault)),
      );
    });
  } finally {
    client.close();
  }
}

test('lookup-self returns the presented token over HTTP and gRPC', async () => {
  const token = await newToken();
  expect(getTokenId(await node.call('GET', 'auth/token/lookup-self', { token }))).toBe(token);
  expect(getTokenId(await node.call('POST', 'auth/token/lookup', { body: {} }))).toBe(node.rootToken);
  expect(await callGrpc('LookupSelf', token)).toMatchObject({ token: { id: token, policies: ['default'] } });
  expect(await callGrpc('RenewSelf', token)).toMatchObject({ auth: { client_token: token } });
});

test('a renewal returns the presented token, which node-vault keeps using', async () => {
  const token = await newToken({ ttl: '1h' });
  const client = vault({ endpoint: node.http, token });
  const renewed = await client.tokenRenewSelf({ increment: '30m' });
  expect(renewed.auth).toMatchObject({ client_token: token, lease_duration: 1800 });
  expect((await client.tokenLookupSelf()).data.id).toBe(token);
  expect(client.token).toBe(token);
});

test('the token appears in no fact, state, log or audit line', async () => {
  const token = await newToken({ policies: ['root'], ttl: '1h', num_uses: 20 });
  for (const [method, path, body] of [
    ['GET', 'auth/token/lookup-self', undefined],
    ['POST', 'auth/token/lookup-self', {}],
    ['POST', 'auth/token/renew-self', {}],
    ['POST', 'auth/token/renew-self', { token }],
  ] as const) {
    const headers = { 'Idempotency-Key': randomUUID() };
    const first = await node.call(method, path, { token, headers, ...(body === undefined ? {} : { body }) });
    const again = await node.call(method, path, { token, headers, ...(body === undefined ? {} : { body }) });
    expect([path, first.status, again.status]).toEqual([path, 200, 200]);
    expect(JSON.stringify(again.body)).toContain(token);
  }
  const lookup = await node.call('POST', 'auth/token/lookup', { body: { token }, headers: { 'Idempotency-Key': 'k' } });
  expect(getTokenId(lookup)).toBe(token);
  expect(node.audited).toContain('auth/token/renew-self');
  expect(node.audited).not.toContain(token);
  expect(node.logged).not.toContain(token);
  await node.stop();
  const { state, log } = await readPlaintextFromDisk(node.config);
  expect(state.includes('accessor/')).toBe(true);
  expect(log.includes('auth/token/create')).toBe(true);
  expect([state.includes(token), log.includes(token)]).toEqual([false, false]);
});
