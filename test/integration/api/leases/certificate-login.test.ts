import { Agent, request } from 'node:https';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { readFileSync } from 'node:fs';

// A client with a certificate from a trusted CA logs in through the TLS handshake alone.
let cluster: TestCluster;
let node: TestNode;
beforeAll(async () => {
  cluster = await TestCluster.start({ isInProcess: true, hasTls: true, hasKv: true });
  node = await cluster.waitForLeader();
});
afterAll(() => cluster.close());

interface Pair {
  readonly certificate: string;
  readonly private_key: string;
}

async function issue(mount: string, commonName: string): Promise<Pair & { readonly issuing_ca: string }> {
  const { body } = await node.call('POST', `${mount}/issue/client`, { body: { common_name: commonName } });
  return body['data'] as Pair & { readonly issuing_ca: string };
}

async function logIn(
  presented?: Pair,
  agent: Agent | false = false,
  mount = 'cert',
  headers: { readonly [name: string]: string } = {},
): Promise<{ readonly status: number; readonly text: string }> {
  const url = new URL(`/v1/auth/${mount}/login`, node.http);
  return await new Promise((resolve, reject) => {
    const outgoing = request(
      url,
      {
        method: 'POST',
        ca: readFileSync(cluster.caFile),
        agent,
        headers,
        ...(presented === undefined ? {} : { cert: presented.certificate, key: presented.private_key }),
      },
      (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
        response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
      },
    );
    outgoing.on('error', reject).end('{}');
  });
}

test('certificate login requires a trusted CA and an allowed name', async () => {
  const post = async (path: string, body: { readonly [name: string]: unknown }): Promise<void> => {
    const { status, text } = await node.call('POST', path, { body });
    expect([path, status, text]).toEqual([path, expect.any(Number), expect.not.stringContaining('"errors":["')]);
  };
  for (const mount of ['pki-own', 'pki-foreign']) {
    await post(`sys/mounts/${mount}`, { type: 'pki' });
    await post(`${mount}/root/generate/internal`, { common_name: mount, key_type: 'ec', ttl: '24h' });
    await post(`${mount}/roles/client`, { allow_any_name: true, key_type: 'ec', client_flag: true });
  }
  const trusted = await issue('pki-own', 'web.example.com');
  await post('sys/auth/cert', { type: 'cert' });
  await post('auth/cert/certs/web', {
    certificate: trusted.issuing_ca,
    allowed_common_names: '*.example.com',
    token_policies: 'web',
  });
  const good = await logIn(trusted);
  expect([good.status, JSON.parse(good.text).auth]).toEqual([
    200,
    expect.objectContaining({ policies: ['default', 'web'] }),
  ]);
  expect(await logIn()).toEqual({ status: 400, text: expect.stringContaining('must be supplied') });
  for (const other of [await issue('pki-foreign', 'web.example.com'), await issue('pki-own', 'web.example.org')])
    expect(await logIn(other)).toEqual({ status: 400, text: expect.stringContaining('invalid certificate') });
});

test('a client that supplies its intermediate CA logs in repeatedly, on one connection or on several', async () => {
  const post = async (path: string, body: { readonly [name: string]: unknown }) =>
    (await node.call('POST', path, { body })).body['data'] as { readonly [name: string]: string };
  for (const mount of ['upper', 'lower']) await post(`sys/mounts/${mount}`, { type: 'pki' });
  const root = await post('upper/root/generate/internal', { common_name: 'upper', key_type: 'ec', ttl: '24h' });
  const { csr } = await post('lower/intermediate/generate/internal', { common_name: 'lower', key_type: 'ec' });
  const { certificate } = await post('upper/root/sign-intermediate', { csr, common_name: 'lower', ttl: '12h' });
  await post('lower/intermediate/set-signed', { certificate });
  await post('lower/roles/client', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  await post('sys/auth/chain', { type: 'cert' });
  await post('auth/chain/certs/web', { certificate: root['certificate'] });
  const leaf = await issue('lower', 'web.example.com');
  expect((await logIn(leaf, false, 'chain')).status).toBe(400);
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const)
    for (const keepAlive of [true, false]) {
      // Use an HTTPS agent, so that the second login resumes the TLS session if the server allows it.
      const agent = new Agent({ maxVersion, keepAlive });
      onTestFinished(() => agent.destroy());
      const presented = { ...leaf, certificate: [leaf.certificate, certificate, root['certificate']].join('\n') };
      const statuses = [
        (await logIn(presented, agent, 'chain')).status,
        (await logIn(presented, agent, 'chain')).status,
      ];
      expect({ maxVersion, keepAlive, statuses }).toEqual({ maxVersion, keepAlive, statuses: [200, 200] });
    }
});

test('an idempotency key replaces only a token of the same client certificate', async () => {
  const logInOnce = async (client: Pair): Promise<string> =>
    JSON.parse((await logIn(client, false, 'cert', { 'idempotency-key': 'same' })).text).auth.client_token;
  const isValid = async (token: string): Promise<boolean> =>
    (await node.call('POST', 'auth/token/lookup', { body: { token } })).status === 200;
  const one = await issue('pki-own', 'one.example.com');
  const other = await issue('pki-own', 'other.example.com');
  const first = await logInOnce(one);
  await logInOnce(other);
  expect(await isValid(first)).toBe(true);
  await logInOnce(one);
  expect(await isValid(first)).toBe(false);
});
