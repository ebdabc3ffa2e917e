import { afterAll, beforeAll, expect, test } from 'vitest';
import { mountEveryEngine } from '../../support/mount-types.fixture.ts';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { listBodyFields } from '../api/openapi/request-fields.fixture.ts';

// Sends recognizable fake secrets to every input that accepts a secret, in valid and invalid requests. The secrets must
// appear nowhere except in successful responses.
let node: TestNode;
let count = 0;
const canaries: string[] = [];
const errorResponses: string[] = [];

function canary(): string {
  const created = `canary-${String(count++).padStart(3, '0')}-Zq7`;
  canaries.push(created);
  return created;
}

async function send(
  method: string,
  path: string,
  body?: object | string,
  token = node.rootToken,
): Promise<{ readonly [name: string]: unknown }> {
  const content = typeof body === 'object' ? JSON.stringify(body) : body;
  const response = await node.call(method, path, {
    token,
    body: content === undefined ? undefined : Buffer.from(content),
  });
  if (response.status < 300) return response.body;
  errorResponses.push(`${response.status} ${method} ${path.split('?')[0]}: ${response.text}`);
  return {};
}

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

/** Requests that reach a handler with a secret, or that have one in a free-form body. A new engine needs no entry. */
const secretInputs: readonly (readonly [path: string, body: () => object])[] = [
  ['secret/data/a', () => ({ data: { password: canary(), nested: [{ deep: canary() }] } })],
  ['cubbyhole/a', () => ({ password: canary() })],
  ['auth/userpass/users/ada', () => ({ password: canary(), token_policies: 'default' })],
  ['auth/userpass/login/ada', () => ({ password: canary() })],
  ['auth/approle/role/web/custom-secret-id', () => ({ secret_id: canary() })],
  ['auth/approle/login', () => ({ role_id: canary(), secret_id: canary() })],
  [
    'auth/jwt/config',
    () => ({ oidc_discovery_url: 'https://127.0.0.1:1', oidc_client_id: 'x', oidc_client_secret: canary() }),
  ],
  ['auth/jwt/login', () => ({ role: 'web', jwt: canary() })],
  ['auth/kubernetes/config', () => ({ kubernetes_host: 'https://127.0.0.1:1', token_reviewer_jwt: canary() })],
  ['auth/token/lookup', () => ({ token: canary() })],
  ['auth/token/create', () => ({ id: canary(), policies: ['default'] })],
  ['transit/encrypt/key', () => ({ plaintext: Buffer.from(canary()).toString('base64') })],
  ['transit/encrypt/key', () => ({ plaintext: canary() })],
  ['transit/decrypt/key', () => ({ ciphertext: `vault:v1:${canary()}` })],
  ['totp/keys/ada', () => ({ key: canary() })],
  ['pki/config/ca', () => ({ pem_bundle: `-----BEGIN PRIVATE KEY-----\n${canary()}\n-----END PRIVATE KEY-----` })],
  ['ssh/config/ca', () => ({ private_key: canary(), public_key: 'x' })],
  [
    'database/config/pg',
    () => ({
      plugin_name: 'postgresql-database-plugin',
      connection_url: `postgresql://{{username}}:${canary()}@127.0.0.1:1/x`,
      username: 'x',
      password: canary(),
    }),
  ],
  ['sys/unseal', () => ({ key: canary() })],
  ['sys/rekey/update', () => ({ key: canary(), nonce: 'x' })],
  ['sys/generate-root/update', () => ({ key: canary(), nonce: 'x' })],
  ['sys/wrapping/unwrap', () => ({ token: canary() })],
  ['sys/wrapping/wrap', () => ({ password: canary() })],
  ['sys/tools/hash', () => ({ input: canary() })],
];

/** Sends a fake secret to each field that the OpenAPI document declares as secret. */
async function sendDeclaredSecrets(): Promise<void> {
  const fields = listBodyFields(await send('GET', 'sys/internal/specs/openapi'));
  const secrets = fields.filter(({ schema }) => schema['x-lockstep-secret'] === true);
  expect(secrets.length).toBeGreaterThan(50);
  for (const { method, path, name, schema } of secrets) {
    const value = schema['type'] === 'object' ? { a: canary() } : schema['type'] === 'array' ? [canary()] : canary();
    await send(method.toUpperCase(), path.replaceAll(/\{\w+\}/g, 'declared'), { [name]: value });
  }
}

test('no secret is in a log, an error, a metric or the audit', async () => {
  await mountEveryEngine(node);
  await send('POST', 'transit/keys/key', {});
  await send('POST', 'auth/approle/role/web', {});
  errorResponses.length = 0;
  for (const [path, body] of secretInputs) {
    await send('POST', path, body());
    // Send malformed bodies, because a parser's error message may quote its input.
    await send('POST', path, `{"password": "${canary()}", ${canary()}}`);
    await send('POST', path, JSON.stringify(canary()));
    await send('POST', path, { ...body(), ttl: canary() });
    await send('POST', path, body(), canary());
  }
  await sendDeclaredSecrets();
  const wrapped = await send('GET', 'secret/data/a');
  expect(JSON.stringify(wrapped)).toContain('canary-');
  const metrics = await node.call('GET', 'sys/metrics');
  const outputs = {
    log: node.logged,
    audit: node.audited,
    metrics: metrics.text,
    errors: errorResponses.join('\n'),
  };
  expect(errorResponses.length).toBeGreaterThan(secretInputs.length);
  const leaks = Object.entries(outputs).flatMap(([source, text]) =>
    text
      .split('\n')
      .filter((line) =>
        canaries.some((item) => line.includes(item) || line.includes(Buffer.from(item).toString('base64'))),
      )
      .map((line) => `${source}: ${line.slice(0, 400)}`),
  );
  expect(leaks).toEqual([]);
});
