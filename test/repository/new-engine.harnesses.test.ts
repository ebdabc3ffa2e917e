// Generates a secrets engine and an auth method in a copy of the repository, and runs a node from that copy.
import { spawnSync } from 'node:child_process';
import { cpSync, globSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readFrozenReleases } from '../../scripts/frozen-releases.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import type * as probeFixtures from '../compatibility/route-probes/fixtures.ts';
import type * as fuzzRoutes from '../faults/fuzz/routes.ts';
import type * as testCluster from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';

const copy = mkdtempSync(join(tmpdir(), 'lockstep-generate-'));
const changedFiles = new Map<string, readonly string[]>();
let node: TestNode;

/** Replaces `setup.mjs` in the copy. It creates the links that pnpm would, because pnpm needs a registry. */
const linkScript = `import { mkdirSync, symlinkSync } from 'node:fs';
mkdirSync('packages/engine-greeting/node_modules/@lockstep', { recursive: true });
symlinkSync('../../../contract', 'packages/engine-greeting/node_modules/@lockstep/contract');
symlinkSync('../../../engine-greeting', 'packages/server/node_modules/@lockstep/engine-greeting');`;

beforeAll(async () => {
  const filter = (path: string): boolean =>
    !/^(node_modules|dist|\.git|\.lockstep)$/.test(relative(repositoryRoot, path));
  cpSync(repositoryRoot, copy, { recursive: true, verbatimSymlinks: true, filter });
  // The links to workspace packages are relative, so their copies lead to the copied sources.
  const modules = join(repositoryRoot, 'node_modules');
  const copiedModules = join(copy, 'node_modules');
  cpSync(join(modules, '@lockstep'), join(copiedModules, '@lockstep'), { recursive: true, verbatimSymlinks: true });
  for (const name of readdirSync(modules))
    if (name !== '@lockstep') symlinkSync(join(modules, name), join(copiedModules, name));
  writeFileSync(join(copy, 'scripts/setup.mjs'), linkScript);
  generate('engine', 'greeting');
  generate('auth', 'badge');
  cpSync(join(repositoryRoot, 'scripts/setup.mjs'), join(copy, 'scripts/setup.mjs'));
  node = await (await importFromCopy<typeof testCluster>('test/support/cluster/test-cluster.ts')).startTestNode();
  await node.client.write('sys/mounts/greeting', { type: 'greeting' });
  await node.client.write('sys/auth/badge', { type: 'badge' });
});
afterAll(async () => {
  await node?.close();
  rmSync(copy, { recursive: true, force: true });
});

function run(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: copy, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
}

/** Reads the copy's files, without the generated ones, the fact version and the packages' `exports`. */
function readSources(): ReadonlyMap<string, string> {
  const exclude = (path: string): boolean =>
    /(^|\/)(node_modules|dist|testdata|lockstep\.lock\.json|reference\/api(\.md)?|public-routes\.md|contract\/src\/fact-version\.ts)$/.test(
      path,
    );
  const paths = globSync('**/*.{ts,tsx,mjs,json,yaml,proto,md}', { cwd: copy, exclude }).filter(
    (path) => !exclude(path),
  );
  return new Map(
    paths.map((path) => {
      const text = readFileSync(join(copy, path), 'utf8');
      return [path, path.endsWith('package.json') ? JSON.stringify({ ...JSON.parse(text), exports: undefined }) : text];
    }),
  );
}

function generate(kind: string, name: string): void {
  const before = readSources();
  run('scripts/new.ts', kind, name);
  const changed = [...readSources()].filter(([path, text]) => before.get(path) !== text).map(([path]) => path);
  changedFiles.set(kind, changed.filter((path) => !path.includes(`${name}/`)).sort());
}

function importFromCopy<Module>(path: string): Promise<Module> {
  return import(join(copy, path));
}

async function createRole(role: string): Promise<{ readonly [name: string]: unknown }> {
  await node.client.write(`auth/badge/role/${role}`);
  return { role, ...(await node.client.write(`auth/badge/role/${role}/api-key`)) };
}

const logIn = async (body: { readonly [name: string]: unknown }): Promise<number> =>
  (await node.call('POST', 'auth/badge/login', { body, token: '' })).status;

it('changes at most two files of the product outside its own folders and generated files', () => {
  const pruneTest = 'packages/cli/src/config/cluster-file/prune/undeclared.slow.test.ts';
  const server = ['package.json', 'src/engines.ts'].map((file) => `packages/server/${file}`);
  expect(Object.fromEntries(changedFiles)).toEqual({
    engine: ['ARCHITECTURE.md', pruneTest, ...server],
    auth: [pruneTest, 'packages/server/src/engines.ts'],
  });
});

it.each([
  ['auth', 'greeting'],
  ['engine', 'badge'],
  ['auth', 'oidc'],
  ['engine', 'generic'],
  ['auth', 'plugin'],
])('refuses to generate %s %s, because the name is in use', (kind, name) => {
  const { status, stderr } = spawnSync(process.execPath, ['scripts/new.ts', kind, name], { cwd: copy });
  expect([status, String(stderr)]).toEqual([1, expect.stringContaining('is in use')]);
});

it('adds both to the first fact version that is not released', () => {
  const version = Math.max(...readFrozenReleases().map(({ factVersion }) => factVersion)) + 1;
  for (const folder of ['engine-greeting/src', 'auth/src/badge'])
    expect(readFileSync(join(copy, 'packages', folder, 'engine.ts'), 'utf8')).toContain(`since: ${version},`);
});

it('refuses a name of two words', () => {
  expect(spawnSync(process.execPath, ['scripts/new.ts', 'auth', 'smart', 'card'], { cwd: copy }).status).toBe(2);
});

it('generates code that compiles and passes its tests and the repository rules', () => {
  run('node_modules/typescript/bin/tsc', '--checkers', '1');
  const generated = ['packages/engine-greeting', 'packages/auth/src/badge'];
  const rules = ['test/repository/layers.test.ts', 'test/repository/tidy.test.ts', 'canonical-routes.test.ts'];
  run('node_modules/vitest/vitest.mjs', 'run', '--reporter=dot', ...generated, ...rules);
});

it('adds the routes to the API reference', () => {
  const page = readFileSync(join(copy, 'docs/reference/api.md'), 'utf8');
  for (const path of ['greeting/items/{name}', 'auth/badge/login']) expect(page).toContain(`| \`${path}\` | [POST](`);
});

it('passes the tests that list every engine', () => {
  const files = [
    'docs.unit',
    'api-page.integration',
    'regions/standby-rules',
    'recordings/recorded',
    'undeclared.slow',
  ];
  const names = [
    'its map',
    'a README',
    'sudo paths are current',
    'needs no token',
    'a reviewed rule',
    'every kind of fact',
  ];
  const pattern = [...names, 'recording v', 'filled mount of .?(greeting|badge)'].join('|');
  run(
    'node_modules/vitest/vitest.mjs',
    'run',
    '--reporter=dot',
    '-t',
    pattern,
    ...files.map((file) => `${file}.test.ts`),
  );
});

it('adds the routes to the generated security tests', async () => {
  const { engineMounts } = await importFromCopy<typeof probeFixtures>('test/compatibility/route-probes/fixtures.ts');
  const { engineMountRequests } = await importFromCopy<typeof fuzzRoutes>('test/faults/fuzz/routes.ts');
  for (const paths of [engineMounts.map(({ sysPath }) => sysPath), engineMountRequests.map(({ path }) => path)])
    expect(paths).toEqual(expect.arrayContaining(['sys/mounts/greeting', 'sys/auth/badge']));
});

it.each([
  ['/greeting/items/{name}', 'text'],
  ['/auth/badge/login', 'api_key'],
])('describes %s in the OpenAPI document, and marks %s as sensitive', async (path, field) => {
  const { body } = await node.call('GET', 'sys/internal/specs/openapi');
  const schema = ['paths', path, 'post', 'requestBody', 'content', 'application/json', 'schema'];
  expect(body).toHaveProperty([...schema, 'properties', field, 'x-vault-displayAttrs', 'sensitive'], true);
});

it('never logs a secret field in plain text', async () => {
  await node.client.write('greeting/items/a', { text: 918273645546 });
  for (const [path, secret, other] of [
    ['sys/mounts/greeting/tune', 'text', 'name'],
    ['sys/auth/badge/tune', 'api_key', 'role'],
  ] as const)
    for (const setting of ['audit_non_hmac_request_keys', 'audit_non_hmac_response_keys']) {
      const { body } = await node.call('POST', path, { body: { [setting]: [other, secret] } });
      expect(body['errors']).toEqual([expect.stringContaining(`must not include "${secret}"`)]);
      await node.client.write(path, { [setting]: [other] });
    }
  await node.client.write('greeting/items/a', { text: 'canary' });
  expect((await node.call('GET', 'greeting/items/a')).body).toHaveProperty('data.text', 'canary');
  const login = await createRole('audited');
  expect(await logIn(login)).toBe(200);
  expect(node.audited).toContain('"role":"audited"');
  for (const secret of ['canary', '918273645546', login['api_key']])
    expect(node.audited + node.logged).not.toContain(secret);
});

it("applies a role's rate limit quota to its logins", async () => {
  const limited = await createRole('limited');
  const other = await createRole('other');
  await node.client.write('sys/quotas/rate-limit/badge', {
    path: 'auth/badge/',
    role: 'limited',
    rate: 1,
    interval: '1h',
  });
  expect([await logIn(limited), await logIn(limited), await logIn(other)]).toEqual([200, 429, 200]);
});

it('locks a role out until an operator unlocks it', async () => {
  const login = await createRole('locked');
  await node.client.write('sys/auth/badge/tune', { user_lockout_config: { lockout_threshold: '1' } });
  expect([await logIn({ ...login, api_key: 'wrong' }), await logIn(login)]).toEqual([400, 400]);
  const { body } = await node.call('GET', 'sys/auth/badge');
  await node.client.write(`sys/locked-users/${String(Object(body['data']).accessor)}/unlock/locked`);
  expect(await logIn(login)).toBe(200);
});
