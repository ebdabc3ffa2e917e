import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildFakePluginSource, writePluginExecutable } from '@lockstep/database-plugin/vault/fake-plugin.fixture';
import { writeScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, expect, test } from 'vitest';
import { run } from '../../program/program.ts';

const home = mkdtempSync(join(tmpdir(), 'lockstep-plugin-binary-'));
afterAll(() => rmSync(home, { recursive: true }));

async function check(...args: readonly string[]): Promise<{ readonly code: number; readonly out: string }> {
  let out = '';
  const print = (text: string): void => {
    out += text;
  };
  const terminal = { print, printError: print, readStdin: async () => '', promptHidden: undefined };
  return { code: await run(['plugin', 'check', ...args], { ...terminal, environment: {}, homeDirectory: home }), out };
}

test('describes an auth plugin and prints the commands that mount it, without its environment', async () => {
  const options = { type: 'auth', version: 'v1.2.3' } as const;
  const { file } = writeScriptedPlugin(join(home, 'vault-plugin-auth-staff'), join(home, 'staff'), options);
  const { code, out } = await check('--format=json', '--env', 'KEY=hidden', file.path);
  expect(code).toBe(0);
  expect(JSON.parse(out)).toEqual({
    ...options,
    ok: true,
    sha256: file.sha256,
    sdk: '',
    paths: ['creds/{name}', 'login/{name}'],
    unauthenticated_paths: ['login/*'],
    sudo_paths: ['sudo'],
    warnings: [],
    next_commands: [
      `lockstep plugin register --sha256=${file.sha256} --command=vault-plugin-auth-staff --version=v1.2.3 --env=KEY=VALUE auth staff`,
      'lockstep auth enable staff',
    ],
  });
});

test('warns if the periodic work fails', async () => {
  const plugin = writeScriptedPlugin(join(home, 'periodic'), join(home, 'periodic.state'));
  plugin.failAt('rollback');
  expect(await check(plugin.file.path)).toEqual({
    code: 0,
    out: expect.stringMatching(/^type +secret$.*^Warnings:\n.*failed at rollback.*lockstep secrets enable periodic/ms),
  });
});

test('recognizes a database plugin', async () => {
  const cookieCheck = '(process.env.VAULT_DATABASE_PLUGIN || process.exit(1), {})';
  const { path } = writePluginExecutable(join(home, 'db'), await buildFakePluginSource(cookieCheck));
  expect(await check(path)).toEqual({ code: 0, out: expect.stringMatching(/^type +database$/m) });
});

test('fails with the reason if a node could not run the file', async () => {
  const path = join(home, 'broken');
  writeFileSync(path, '#!/bin/sh\necho "no such option" >&2; exit 3\n', { mode: 0o700 });
  expect(await check(path)).toEqual({ code: 1, out: expect.stringContaining('(exit code 3): no such option') });
  chmodSync(path, 0o722);
  const { code, out } = await check('--format=json', path);
  expect([code, JSON.parse(out)]).toMatchObject([1, { ok: false, error: expect.stringContaining('chmod go-w') }]);
  expect(await check('--format=json', home)).toEqual({ code: 1, out: expect.stringContaining('need a binary') });
});
