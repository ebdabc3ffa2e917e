import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { drawName } from '@lockstep/contract/draw-name';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { conformanceChecks } from '../conformance.ts';
import { openPlugin, type PluginKind } from '../open-plugin.ts';
import { type Ledger, startLedger } from './ledger-server.fixture.ts';

const file = fileURLToPath(new URL('./ledger.ts', import.meta.url));
const admin = { username: 'admin', password: 'the-admin-password' };
const details = { fields: {}, password: undefined };
let ledger: Ledger;
let kind: PluginKind;
let folder: string;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-plugin-'));
  ledger = await startLedger(admin);
  kind = openPlugin({ name: 'ledger', path: file, sha256: hashOf(readFileSync(file)) });
});
afterAll(async () => {
  await kind.close();
  await ledger.stop();
  rmSync(folder, { recursive: true, force: true });
});

function hashOf(bytes: string | Buffer): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function written(source: string): PluginKind {
  const path = join(folder, `${drawName(randomBytes, 8)}.ts`);
  writeFileSync(path, source);
  return openPlugin({ name: 'odd', path, sha256: hashOf(source) });
}

const kit = conformanceChecks(() => ({
  kind,
  details: { fields: { address: ledger.address, username: admin.username }, password: Secret.fromText(admin.password) },
  creationStatements: ['read:orders write:orders'],
  brokenStatements: ['fly:away'],
  drawUsername: () => `v-${drawName(randomBytes, 20)}`,
}));
test.for(kit)('the example: $name', async ({ run }) => await run());

test('a file that is not the pinned one is not run', async () => {
  const other = openPlugin({ name: 'ledger', path: file, sha256: '0'.repeat(64) });
  const verified = other.open(details).verify(AbortSignal.timeout(10_000));
  await expect(verified).rejects.toThrow(/has the SHA-256 [0-9a-f]{64} on this node, and its configuration pins 000/);
  await other.close();
});

test.each([
  ['it imports another file', "import './other.ts';", /a plugin is one file/],
  ['it exports nothing', '', /exports no `plugin`/],
  ['it reads a file', "import { readFileSync } from 'node:fs'; readFileSync('/etc/hostname');", /restricted/],
  [
    'a password is in its error',
    'export const plugin = { verify: (c) => { throw new Error(c.password); } };',
    /^\[secret\]$/,
  ],
])('%s: refused', async (_name, source, why) => {
  const odd = written(source);
  const password = Secret.fromText('the-password');
  await expect(odd.open({ fields: {}, password }).verify(AbortSignal.timeout(10_000))).rejects.toThrow(why);
  await odd.close();
});

test.each([
  ['no message', "writeSync(3, 'nonsense\\n')"],
  ['an answer that nobody asked for', 'writeSync(3, \'{"id": 77}\\n\')'],
  ['a message that is too long', "throw new Error('x'.repeat(9 * 1024 * 1024))"],
])('a plugin that sends %s is ended', async (_name, send) => {
  const odd = written(`import { writeSync } from 'node:fs';
    export const plugin = { verify: async () => { ${send}; await new Promise(() => {}); } };`);
  const verified = odd.open(details).verify(AbortSignal.timeout(20_000));
  await expect(verified).rejects.toThrow(/violated the protocol .* has ended \(SIGKILL\)/);
  await odd.close();
});

test('a plugin that dies or hangs ends its own calls alone, and is started again', async () => {
  const odd = written(`export const plugin = {
    verify: async () => process.exit(3),
    dropUser: async () => { for (;;); },
    listUsers: async () => ['somebody'],
  };`);
  const database = odd.open(details);
  const list = async (): Promise<unknown> => await database.listUsers?.(AbortSignal.timeout(20_000));
  await expect(database.verify(AbortSignal.timeout(10_000))).rejects.toMatchObject({ code: 'unavailable' });
  expect(await list()).toEqual(['somebody']);
  const dropped = database.dropUser({ username: 'x', statements: [] }, AbortSignal.timeout(100));
  await expect(dropped).rejects.toThrow(/did not answer in time/);
  // Asked while the process is stuck: it ends with it.
  await expect(list()).rejects.toThrow(/has ended \(SIGKILL\)/);
  expect(await list()).toEqual(['somebody']);
  await odd.close();
}, 30_000);
