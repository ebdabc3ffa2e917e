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
  const home = mkdtempSync(join(tmpdir(), 'lockstep-older-'));
  onTestFinished(async () => {
    await node.close();
    rmSync(home, { recursive: true });
  });
  const file = join(home, 'cluster.yaml');
  writeFileSync(file, '{ mounts: { ca: { type: pki } }, objects: { auth/approle/role/web: { token_ttl: 60 } } }');
  const result = { out: '', err: '' };
  await run(['plan', '--prune', '-f', file], {
    print: (text) => (result.out += text),
    printError: (text) => (result.err += text),
    readStdin: async () => '',
    promptHidden: undefined,
    environment: { VAULT_ADDR: `http://${node.address}`, VAULT_TOKEN: 'hvs.x' },
    homeDirectory: home,
  });
  expect(result).toEqual({ out: 'Nothing differs.\n', err: expect.stringContaining('older than this CLI') });
});
