import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../program.ts';
import { openTestNode } from '../test-node.fixture.ts';

const properties = { bind_secret_id: { type: 'boolean' }, token_ttl: { type: 'string' } };
const post = { requestBody: { content: { 'application/json': { schema: { properties } } } } };

/** The responses of a server that publishes neither defaults nor engine types. */
const responses: { readonly [path: string]: object } = {
  'sys/internal/specs/openapi': { paths: {} },
  'sys/internal/help/auth/approle/role/web': { openapi: { paths: { '/auth/approle/role/{role_name}': { post } } } },
  'sys/mounts': { 'ca/': { type: 'pki' }, 'keys/': { type: 'transit' } },
  'sys/mounts/ca': { type: 'pki', description: '', config: {} },
  'auth/approle/role/web': { bind_secret_id: true, token_ttl: 60 },
};

test.each([
  ['accepts', false],
  ['refuses', true],
])('plan warns, and resets and prunes nothing, if an older server %s requests without a token', async (_, refuses) => {
  const node = await openTestNode(({ path, token }) =>
    refuses && token === undefined
      ? { status: 429, body: { errors: ['too many requests'] } }
      : { status: 200, body: responses[path] ?? {} },
  );
  onTestFinished(() => node.close());
  const result = await runWithFile(
    node.address,
    ['plan', '--prune'],
    '{ mounts: { ca: { type: pki } }, objects: { auth/approle/role/web: { token_ttl: 60 } } }',
  );
  expect(result).toEqual({ out: 'Nothing differs.\n', err: expect.stringContaining('older than this CLI') });
});

test('apply writes nothing if the file has services and the server has no route for them', async () => {
  const operations = new Set<string>();
  const node = await openTestNode(({ path, operation }) => {
    operations.add(operation);
    return { status: 200, body: responses[path] ?? {} };
  });
  onTestFinished(() => node.close());
  const text = 'mounts: { new: { type: kv } }\nservices:\n  orders: { owner: shop, runs_on: { hosts: web } }';
  const { err } = await runWithFile(node.address, ['apply'], text);
  expect(err).toContain('cluster.yaml:3: the server does not support services');
  expect([...operations]).toEqual(['read']);
});

async function runWithFile(address: string, words: readonly string[], text: string) {
  const home = mkdtempSync(join(tmpdir(), 'lockstep-older-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const file = join(home, 'cluster.yaml');
  writeFileSync(file, text);
  const result = { out: '', err: '' };
  await run([...words, '-f', file], {
    print: (line) => (result.out += line),
    printError: (line) => (result.err += line),
    readStdin: async () => '',
    promptHidden: undefined,
    environment: { VAULT_ADDR: `http://${address}`, VAULT_TOKEN: 'hvs.x' },
    homeDirectory: home,
  });
  return result;
}
