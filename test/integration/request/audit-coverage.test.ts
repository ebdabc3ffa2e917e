import { mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { dirname, join } from 'node:path';
import { ChannelCredentials, Client, Metadata, type ServiceError } from '@grpc/grpc-js';
import { unauthenticatedAuditLineBurstMax } from '@lockstep/audit/unauthenticated-limiter';
import { verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { requestBodyBytesMax } from '@lockstep/server/listeners/limits';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';

// Every response has an audit line, even if the listener rejects the request. If no line can be written, the request
// fails.
let node: TestNode;
/** Recognizable string sent in place of a secret, to detect leaks from rejected requests. */
const canary = 'CANARY-5f2b0c1e';

beforeAll(async () => {
  const inFolder = (config: NodeConfig): NodeConfig => {
    const folder = join(dirname(config.dataDirectory), 'audit');
    mkdirSync(folder);
    return { ...config, audit: [{ type: 'file', path: join(folder, 'audit.log') }] };
  };
  node = await startTestNode({ change: inFolder });
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
});
afterAll(() => node.close());

interface Line {
  readonly type: string;
  readonly error?: string;
  readonly unauthenticated?: { readonly refused: number };
  readonly error_detail?: string;
  readonly auth?: { readonly policies?: readonly string[] };
  readonly request: {
    readonly id: string;
    readonly operation: string;
    readonly path: string;
    readonly transport: string;
    readonly client_token?: string;
    readonly data?: unknown;
  };
}

function linesSince(before: number): readonly Line[] {
  return node.audited
    .slice(before)
    .split('\n')
    .filter((line) => line !== '')
    .map((line): Line => JSON.parse(line));
}

/** Sends a request without normalizing its path. */
function sendRaw(method: string, path: string, { body = '', headers = {} } = {}): Promise<number> {
  const { hostname, port } = new URL(node.http);
  return new Promise((resolve, reject) => {
    const sent = request({ hostname, port, method, path, headers: { 'X-Vault-Token': node.rootToken, ...headers } });
    sent.on('response', (response) => {
      response.resume();
      response.on('end', () => resolve(response.statusCode ?? 0));
    });
    sent.on('error', reject);
    sent.end(body);
  });
}

function callGrpc(message: object): Promise<ServiceError | undefined> {
  const method = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService')['Call'];
  if (method === undefined) throw new Error('no Call');
  const client = new Client(node.grpc, ChannelCredentials.createInsecure());
  const metadata = new Metadata();
  metadata.set('x-vault-token', node.rootToken);
  return new Promise((resolve) => {
    client.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      message,
      metadata,
      (fault) => {
        client.close();
        resolve(fault ?? undefined);
      },
    );
  });
}

describe('audits requests that a listener rejects', () => {
  const secret = `{"data":{"password":"${canary}"`;
  test.each<
    [string, string, { body?: string; headers?: Record<string, string> }, number, Partial<Line['request']>, string]
  >([
    [
      'POST',
      '/v1/secret/data/a',
      { body: secret },
      400,
      { operation: 'update', path: 'secret/data/a' },
      'invalid-input: request body is not valid JSON',
    ],
    [
      'POST',
      '/v1/secret/data/a',
      { body: `{"__proto__":"${canary}"}` },
      400,
      { path: 'secret/data/a' },
      'invalid-input: request body has the forbidden key',
    ],
    [
      'POST',
      '/v1/secret/data/a',
      { body: canary.padEnd(requestBodyBytesMax + 1) },
      413,
      { path: 'secret/data/a' },
      'too-large: request body is larger',
    ],
    [
      'GET',
      `/v1/secret/%2e%2e/x?token=${canary}`,
      {},
      400,
      { operation: 'read', path: 'secret/%2e%2e/x' },
      'invalid-input: path contains relative segments',
    ],
    [
      'POST',
      '/v1/secret/data/a?x=1',
      {},
      400,
      { operation: 'update', path: 'secret/data/a' },
      'invalid-input: a write does not accept query parameters',
    ],
    [
      'OPTIONS',
      '/v1/secret/data/a',
      {},
      405,
      { operation: 'unknown', path: 'secret/data/a' },
      'unsupported-operation: unsupported operation',
    ],
    ['GET', '/web/', {}, 404, { operation: 'read', path: '/web/' }, 'not-found'],
    [
      'GET',
      '/v1/a',
      { headers: { 'X-Vault-Policy-Override': canary } },
      400,
      { path: 'a' },
      'invalid-input: header x-vault-policy-override is not supported',
    ],
    [
      'GET',
      '/v1/a',
      { headers: { 'X-Vault-Namespace': 'team' } },
      404,
      { path: 'a' },
      'not-found: namespace not found: namespace "team" does not exist',
    ],
  ])('%s %s %o', async (method, path, options, status, auditedRequest, error) => {
    const before = node.audited.length;
    expect(await sendRaw(method, path, options)).toBe(status);
    const [line, ...more] = linesSince(before);
    expect(more).toEqual([]);
    expect(line?.request).toMatchObject({
      transport: 'http',
      client_token: expect.stringMatching(/^hmac/),
      ...auditedRequest,
    });
    expect(line?.error).toContain(error);
    expect(node.audited).not.toContain(canary);
  });

  test('over gRPC too', async () => {
    const before = node.audited.length;
    expect((await callGrpc({ operation: 'OPERATION_READ', path: '../x' }))?.details).toBe(
      'path contains relative segments',
    );
    const bad = { operation: 'OPERATION_WRITE', path: 'secret/data/a', data_json: Buffer.from(secret) };
    expect((await callGrpc(bad))?.details).toContain('is not valid JSON');
    expect(linesSince(before).map((line) => [line.request.transport, line.request.path, line.error])).toEqual([
      ['grpc', 'lockstep.sys.v1.SysService/Call', 'invalid-input: path contains relative segments'],
      [
        'grpc',
        'lockstep.sys.v1.SysService/Call',
        expect.stringContaining('invalid-input: data_json is invalid: request body is not valid JSON'),
      ],
    ]);
    expect(node.audited).not.toContain(canary);
  });
});

describe('the audit line of a rejected request', () => {
  test('identifies the caller and includes the request fields', async () => {
    const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'], ttl: '1h' } });
    const { client_token: token, accessor } = created.body['auth'] as Record<string, string>;
    const before = node.audited.length;
    expect((await node.call('POST', 'secret/data/a', { token: String(token), body: { data: { n: 1 } } })).status).toBe(
      403,
    );
    expect((await node.call('POST', 'sys/seal', { token: String(token), body: { n: 1 } })).status).toBe(403);
    const lines = linesSince(before);
    const denial = {
      auth: { policies: ['default'], policy_results: { allowed: false } },
      error: '1 error occurred:\n\t* permission denied\n\n',
      error_detail: expect.stringContaining('denied: permission denied: to see why'),
    };
    const n = expect.stringMatching(/^hmac-sha256:/);
    expect(lines).toMatchObject(
      [
        { operation: 'create', mount_type: 'kv', data: { data: { n } } },
        { operation: 'update', mount_type: 'system', data: { n } },
      ].flatMap((request) => ['request', 'response'].map((type) => ({ ...denial, type, request }))),
    );
    expect(accessor).toBeDefined();
  });

  test('has the error of a path without a mount', async () => {
    const before = node.audited.length;
    expect((await node.call('GET', 'no/such/route')).status).toBe(404);
    const line = {
      request: { path: 'no/such/route' },
      error: expect.stringContaining('not-found: no handler for route'),
    };
    expect(linesSince(before)).toMatchObject([line, line]);
  });

  test('is short for an unauthenticated client, regardless of request size', async () => {
    const before = node.audited.length;
    const body = { list: Array.from({ length: 20_000 }, () => 'a') };
    for (const path of ['secret/data/a', `secret/${'"'.repeat(500)}`, 'sys/internal/ui/mounts'])
      expect((await node.call('POST', path, { token: 'hvs.unknown', body })).status).toBeGreaterThan(399);
    expect(linesSince(before)).toHaveLength(3);
    expect(node.audited.length - before).toBeLessThan(3 * 2_000);
  });

  test('hashes a token that appears in the path', async () => {
    const before = node.audited.length;
    const shaped = `hvs.${'a1B2'.repeat(22)}`;
    const chosen = 'chosen-by-hand';
    for (const token of [shaped, chosen])
      expect((await node.call('POST', `auth/token/revoke/${token}`, { body: {} })).status).toBe(404);
    expect(linesSince(before).map(({ request: auditedRequest }) => auditedRequest.path)).toEqual(
      Array.from({ length: 4 }, () => expect.stringMatching(/^auth\/token\/revoke\/hmac-sha256:/)),
    );
    expect(node.audited.slice(before)).not.toMatch(new RegExp(`${shaped}|${chosen}`));
  });
});

describe('authenticated node-local requests', () => {
  test('write two audit lines, or one without a valid token', async () => {
    const before = node.audited.length;
    expect((await node.call('POST', 'sys/storage/raft/compact', { body: {} })).status).toBe(200);
    expect((await node.call('POST', 'sys/seal', { body: {}, token: 'hvs.unknown' })).status).toBe(403);
    expect((await node.call('GET', 'sys/health')).status).toBe(200);
    expect(
      linesSince(before).map((line) => [line.type, line.request.path, line.auth?.policies, line.error_detail]),
    ).toEqual([
      ['request', 'sys/storage/raft/compact', ['root'], undefined],
      ['response', 'sys/storage/raft/compact', ['root'], undefined],
      ['response', 'sys/seal', undefined, 'denied: permission denied'],
    ]);
  });

  test('consume a use of a limited-use token', async () => {
    const created = await node.call('POST', 'auth/token/create', {
      body: { policies: ['root'], ttl: '1h', num_uses: 2 },
    });
    const token = (created.body['auth'] as { readonly client_token: string }).client_token;
    const compact = async (): Promise<number> =>
      (await node.call('POST', 'sys/storage/raft/compact', { body: {}, token })).status;
    expect([await compact(), await compact(), await compact()]).toEqual([200, 200, 403]);
  });

  test('write both audit lines when sealing the node', async () => {
    const before = node.audited.length;
    expect((await node.call('POST', 'sys/seal', { body: {} })).status).toBe(204);
    expect(linesSince(before).map((line) => [line.type, line.request.path])).toEqual([
      ['request', 'sys/seal'],
      ['response', 'sys/seal'],
    ]);
    await node.stop();
    await node.start();
  });
});

test('writes to a rotated file until it is reopened, and the hash chain spans both files', async () => {
  const moved = `${node.auditFile}.1`;
  renameSync(node.auditFile, moved);
  expect((await node.call('GET', 'sys/mounts')).status).toBe(200);
  await node.server.reopenAudit();
  const before = readFileSync(moved, 'utf8').length;
  expect((await node.call('GET', 'sys/policies/acl?list=true')).status).toBe(200);
  expect(readFileSync(moved, 'utf8')).toHaveLength(before);
  expect(node.audited).toContain('sys/policies/acl');
  const run = await verifyAuditTrail([moved, node.auditFile]);
  expect(run.problems).toEqual([]);
});

describe('when the audit device fails', () => {
  test('rejects requests without side effects until it recovers', async () => {
    await node.call('POST', 'secret/data/kept', { body: { data: { n: 1 } } });
    const folder = dirname(node.auditFile);
    rmSync(folder, { recursive: true });
    await waitUntil(async () => (await node.call('GET', 'sys/mounts')).status === 503);
    const refused = await node.call('POST', 'secret/data/kept', { body: { data: { n: 2 } } });
    expect([refused.status, refused.text]).toEqual([503, expect.stringContaining('could not be audited')]);
    expect((await node.call('GET', 'secret/data/kept')).text).not.toContain('"n"');
    expect(await sendRaw('GET', '/v1/secret/%2e%2e/x')).toBe(503);
    // The health endpoint reveals no secrets, so it stays available to operators.
    expect((await node.call('GET', 'sys/health')).status).toBe(200);
    expect(node.logged).toMatch(/"event":"audit-sink-failed","sink":"file"[^\n]*its directory does not exist/);
    mkdirSync(folder);
    await waitUntil(async () => (await node.call('GET', 'sys/mounts')).status === 200);
    expect((await node.call('GET', 'secret/data/kept')).body['data']).toMatchObject({ data: { n: 1 } });
    expect(Number(/^lockstep_audit_sink_failures_total (\d+)$/m.exec(await metrics())?.[1])).toBeGreaterThan(3);
  });

  async function metrics(): Promise<string> {
    return (await node.call('GET', 'sys/metrics')).text;
  }
});

// This test must run last, because it uses up the rate limit on audit lines for unauthenticated requests.
test('summarizes a flood of unauthenticated requests as a count', async () => {
  const before = node.audited.length;
  const flood = 2 * unauthenticatedAuditLineBurstMax;
  for (let sent = 0; sent < flood; sent += 50)
    await Promise.all(
      Array.from({ length: 50 }, () => sendRaw('GET', '/v1/secret/a', { headers: { 'X-Vault-Token': 'x' } })),
    );
  await waitUntil(
    async () => linesSince(before).reduce((sum, line) => sum + (line.unauthenticated?.refused ?? 1), 0) >= flood,
  );
  expect(linesSince(before).length).toBeLessThan(unauthenticatedAuditLineBurstMax + 200);
  // Authenticated requests are still audited individually.
  const known = node.audited.length;
  expect((await node.call('GET', 'sys/mounts')).status).toBe(200);
  expect(linesSince(known).filter((line) => line.unauthenticated === undefined)).toHaveLength(2);
  expect((await verifyAuditTrail([node.auditFile])).problems).toEqual([]);
});
