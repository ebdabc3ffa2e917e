// The outcome of each kind of write at each point of failure. A client repeats a refused write, so a write may be
// refused only if repeating it is correct. interrupted-writes.slow.test.ts causes some of these failures for real.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { ApiRequest } from '@lockstep/server/request/api-request';
import type { RequestAuditWriter } from '@lockstep/server/request/audit/request-audit-writer';
import { handleRequest } from '@lockstep/server/request/handle-request';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { afterAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { PluginDirectory } from '../api/plugins/scripted-mounts.fixture.ts';

const plugins = new PluginDirectory();
const node = await startTestNode({ settings: plugins.settings });
const sourceVault = createServer((_request, response) => response.end('{"data":{},"sealed":false}'));
await once(sourceVault.listen(0, '127.0.0.1'), 'listening');
afterAll(async () => {
  await node.close();
  sourceVault.closeAllConnections();
  sourceVault.close();
  plugins[Symbol.dispose]();
});

await plugins.mount(node, 'scripted');
await node.data('POST', 'sys/mounts/kv', { type: 'kv-v2' });
await node.data('POST', 'kv/data/app', { data: { key: 'value' } });
await node.data('POST', 'sys/mounts/pki', { type: 'pki' });
await node.data('POST', 'pki/root/generate/internal', { common_name: 'ca', key_type: 'ec', ttl: '48h' });
await node.data('POST', 'pki/roles/plain', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
await node.data('POST', 'pki/roles/leased', { allow_any_name: true, key_type: 'ec', ttl: '1h', generate_lease: true });
await node.data('POST', 'sys/auth/approle', { type: 'approle' });
await node.data('POST', 'auth/approle/role/app', { role_id: 'app', token_policies: 'default' });
const { secret_id: secretId } = await node.data('POST', 'auth/approle/role/app/secret-id', {});

type Point = 'confirm-read' | 'request-line' | 'proposal' | 'wrapping' | 'response-line' | 'error-line';
/** The error that a request meets at each point. */
type Faults = { readonly [point in Point]?: ErrorCode };

/** The columns of the table. */
const failures: readonly Faults[] = [
  { 'confirm-read': 'no-leader' },
  { 'request-line': 'unavailable' },
  { proposal: 'sealed' },
  { wrapping: 'sealed' },
  { wrapping: 'no-leader' },
  { wrapping: 'deadline-exceeded' },
  { wrapping: 'rate-limited' },
  { wrapping: 'denied' },
  { 'response-line': 'sealed' },
  { 'response-line': 'unavailable' },
  { proposal: 'no-leader', 'error-line': 'sealed' },
  { proposal: 'outcome-unknown', 'error-line': 'sealed' },
];

const certificate = { common_name: 'a.test' };
const writes: { readonly [kind: string]: () => Partial<ApiRequest> } = {
  read: () => ({ operation: 'read', path: 'kv/data/app' }),
  plain: () => ({ path: 'kv/data/app', data: { data: { key: 'value' } } }),
  'without facts': () => ({ path: 'sys/tools/random' }),
  login: () => ({ path: 'auth/approle/login', data: { role_id: 'app', secret_id: secretId }, token: undefined }),
  lease: () => ({ path: 'pki/issue/leased', data: certificate }),
  effect: () => ({ path: `sys/mounts/${randomUUID()}`, data: { type: 'scripted' } }),
  plugin: () => ({ path: 'scripted/data/app', data: { key: 'value' } }),
  'plugin lease': () => ({ path: 'scripted/creds/app', data: { ttl: 60 } }),
  combined: () => ({ path: 'pki/issue/plain', items: [certificate, certificate] }),
};

// R: refused with the error that occurred. U: unknown. -: the request does not pass that point, and succeeds.
test.each([
  ['read', 'R R - R R R R R R R - -'],
  ['plain', 'R R R U U U U R U U R U'],
  ['without facts', 'R R - R R R R R R R - -'],
  // Only a login that still awaits its second factor reaches the limit on wrapping after its commit.
  ['login', 'R R R U U U R R U U R U'],
  // The lease of an undelivered credential is revoked, unless the node is sealed.
  ['lease', 'R R R U R R R R U R R U'],
  ['effect', 'R R R U U U U R U U R U'],
  ['plugin', 'R R - U U U U R U U - -'],
  ['plugin lease', 'R R - U R R R R U R - -'],
  ['combined', 'R R R U U U U R U U R U'],
])('the outcomes of a request of the kind "%s"', async (kind, expected) => {
  expect(await listOutcomes(writes[kind]!)).toBe(expected);
});

describe('during a migration', () => {
  test('the outcomes of a forwarded write', async () => {
    const { port } = sourceVault.address() as AddressInfo;
    await node.data('POST', 'sys/forwarding', { address: `http://127.0.0.1:${port}`, token: 'hvs.forwarding' });
    await node.data('POST', 'sys/forwarding/mounts/old', { revert: true });
    expect(await listOutcomes(() => ({ path: 'old/app', data: { key: 'value' } }))).toBe('R R - - - - - - U U - -');
  });
});

async function listOutcomes(build: () => Partial<ApiRequest>): Promise<string> {
  const outcomes: string[] = [];
  for (const faults of failures) {
    const response = await handleRequest(injectFaults(node.runtime, faults), buildRequest(build()));
    if (response.kind !== 'error') outcomes.push('-');
    else if (response.code === 'outcome-unknown') outcomes.push('U');
    else outcomes.push(response.code === Object.values(faults).at(-1) ? 'R' : `(${response.messages.join()})`);
  }
  return outcomes.join(' ');
}

function buildRequest(parts: Partial<ApiRequest>): ApiRequest {
  return {
    operation: 'write',
    path: '',
    data: {},
    token: Secret.fromText(node.rootToken),
    remoteAddress: '127.0.0.1',
    transport: 'http',
    requestId: randomUUID(),
    namespace: undefined,
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
    signal: new AbortController().signal,
    ...parts,
  };
}

/** Returns a view of the node's runtime for one request. It fails at the given points, and is otherwise real. */
function injectFaults(runtime: Runtime, faults: Faults): Runtime {
  const failAt = <Name extends string>(point: Point, method: Name): { [name in Name]?: () => Promise<never> } => {
    const code = faults[point];
    if (code === undefined) return {};
    return Object({ [method]: () => Promise.reject(new LockstepError(code, `failed at ${point}`)) });
  };
  const begin: Runtime['audit']['begin'] = (...parameters): RequestAuditWriter => ({
    ...runtime.audit.begin(...parameters),
    ...failAt('request-line', 'writeRequest'),
    ...failAt('response-line', 'writeResponse'),
    ...failAt('error-line', 'writeError'),
  });
  return override(runtime, {
    ...failAt('confirm-read', 'confirmRead'),
    // The only voter would otherwise need no confirmation.
    ...(faults['confirm-read'] !== undefined && { peekRead: () => undefined }),
    ...failAt('proposal', 'record'),
    audit: override(runtime.audit, { begin }),
    features: override(runtime.features, failAt('wrapping', 'wrap')),
  });
}

function override<T extends object>(real: T, members: Partial<T>): T {
  return new Proxy(real, {
    get: (_real, name) => {
      const member: unknown = Reflect.get(Object.hasOwn(members, name) ? members : real, name);
      return typeof member === 'function' ? member.bind(real) : member;
    },
  });
}
