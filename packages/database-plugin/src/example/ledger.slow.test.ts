import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConformanceChecks } from '../conformance.ts';
import { openPlugin, type PluginDatabaseKind } from '../open-plugin.ts';
import { type LedgerServer, startLedger } from './ledger-server.fixture.ts';

const file = fileURLToPath(new URL('./ledger.ts', import.meta.url));
const admin = { username: 'admin', password: 'the-admin-password' };
const details = { fields: {}, password: undefined };
let ledger: LedgerServer;
let kind: PluginDatabaseKind;
let folder: string;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-plugin-'));
  ledger = await startLedger(admin);
  kind = openPlugin({ name: 'ledger', path: file, sha256: sha256Hex(readFileSync(file)) });
});
afterAll(async () => {
  await kind.close();
  await ledger.stop();
  rmSync(folder, { recursive: true, force: true });
});

function sha256Hex(bytes: string | Buffer): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function openFromSource(source: string): PluginDatabaseKind {
  const path = join(folder, `${generateAlphanumeric(randomBytes, 8)}.ts`);
  writeFileSync(path, source);
  return openPlugin({ name: 'odd', path, sha256: sha256Hex(source) });
}

const kit = createConformanceChecks(() => ({
  kind,
  details: { fields: { address: ledger.address, username: admin.username }, password: Secret.fromText(admin.password) },
  creationStatements: ['read:orders write:orders'],
  brokenStatements: ['fly:away'],
  generateUsername: () => `v-${generateAlphanumeric(randomBytes, 20)}`,
}));
test.for(kit)('example plugin: $name', async ({ run }) => await run());

test('does not run a file whose SHA-256 differs from the pinned hash', async () => {
  const other = openPlugin({ name: 'ledger', path: file, sha256: '0'.repeat(64) });
  const verified = other.open(details).verify(AbortSignal.timeout(10_000));
  await expect(verified).rejects.toThrow(/has the SHA-256 [0-9a-f]{64} on this node, and its configuration pins 000/);
  await other.close();
});

test.each([
  ['imports another file', "import './other.ts';", /must be a single file/],
  ['requires another file', "require('./messages.ts');", /must be a single file/],
  ['exports nothing', '', /does not export `plugin`/],
  ['reads a file', "import { readFileSync } from 'node:fs'; readFileSync('/etc/hostname');", /restricted/],
  [
    'throws an error that contains the password',
    'export const plugin = { verify: (c) => { throw new Error(c.password); } };',
    /^\[secret\]$/,
  ],
])('fails safely if the plugin %s', async (_name, source, expectedError) => {
  const plugin = openFromSource(source);
  const password = Secret.fromText('the-password');
  await expect(plugin.open({ fields: {}, password }).verify(AbortSignal.timeout(10_000))).rejects.toThrow(
    expectedError,
  );
  await plugin.close();
});

test("provides the package's main module to a plugin", async () => {
  const plugin = openFromSource(`import { LoginRefused } from '@lockstep/database-plugin';
    export const plugin = { verify: () => { throw new LoginRefused('wrong login'); } };`);
  const verified = plugin.open(details).verify(AbortSignal.timeout(10_000));
  await expect(verified).rejects.toMatchObject({ isLoginRefused: true });
  await plugin.close();
});

test.each([
  ['invalid JSON', "writeSync(3, 'nonsense\\n')"],
  ['an unsolicited response', 'writeSync(3, \'{"id": 77}\\n\')'],
  ['a message that is too long', "throw new Error('x'.repeat(9 * 1024 * 1024))"],
])('kills a plugin that sends %s', async (_name, send) => {
  const plugin = openFromSource(`import { writeSync } from 'node:fs';
    export const plugin = { verify: async () => { ${send}; await new Promise(() => {}); } };`);
  const verified = plugin.open(details).verify(AbortSignal.timeout(20_000));
  await expect(verified).rejects.toThrow(/violated the protocol .* exited \(SIGKILL\)/);
  await plugin.close();
});

test('fails pending calls and restarts the plugin after a crash or hang', async () => {
  const plugin = openFromSource(`export const plugin = {
    verify: async () => process.exit(3),
    dropUser: async () => { for (;;); },
    listUsers: async () => ['alice'],
  };`);
  const database = plugin.open(details);
  const list = async (): Promise<unknown> => await database.listUsers?.(AbortSignal.timeout(20_000));
  await expect(database.verify(AbortSignal.timeout(10_000))).rejects.toMatchObject({ code: 'unavailable' });
  expect(await list()).toEqual(['alice']);
  const dropped = database.dropUser({ username: 'x', statements: [] }, AbortSignal.timeout(100));
  await expect(dropped).rejects.toThrow(/did not answer in time/);
  // A call sent to the hung process fails when the process is killed.
  await expect(list()).rejects.toThrow(/exited \(SIGKILL\)/);
  expect(await list()).toEqual(['alice']);
  await plugin.close();
});
