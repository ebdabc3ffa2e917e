import * as engines from '@lockstep/server/engines';
import type { Command } from 'commander';
import { expect, onTestFinished, test } from 'vitest';
import { getCommandPath } from '../../program/command.ts';
import { buildProgram } from '../../program/program.ts';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import { openTestNode } from '../../program/test-node.fixture.ts';
import { isSettingsPath } from './approve-change.ts';

const listCommands = (cmd: Command): readonly Command[] => [cmd, ...cmd.commands.flatMap(listCommands)];

test('every command that deletes what callers use has the impact check', async () => {
  const program = await buildProgram([], createTerminal('/nonexistent', {}), () => undefined);
  const unchecked = listCommands(program).filter(
    (cmd) =>
      /^(delete|destroy|disable|move|tune)$/.test(cmd.name()) && !cmd.options.some(({ long }) => long === '--dry-run'),
  );
  expect(unchecked.map(getCommandPath)).toEqual(['context delete', 'audit disable']);
});

test('sends Vault the token only for the deletion itself, and never in a dry run', async () => {
  const authenticated: string[] = [];
  const vault = await openTestNode(({ operation, path, token }) => {
    if (token !== undefined) authenticated.push(`${operation} ${path}`);
    return path === 'sys/health' ? { status: 429, body: { sealed: false, standby: true } } : { status: 204 };
  });
  onTestFinished(vault.close);
  const terminal = createTerminal('/nonexistent', { VAULT_ADDR: `http://${vault.address}`, VAULT_TOKEN: 'hvs.x' });
  expect(await runCli('policy delete -dry-run web', terminal)).toMatchObject({ code: 1 });
  expect(await runCli('policy delete web', { ...terminal, isInteractive: true })).toMatchObject({ code: 0, err: '' });
  expect(authenticated).toEqual(['delete sys/policies/acl/web']);
});

test('checks the write of each role and key, and no login or issuance', () => {
  for (const { kind, routes } of Object.values(engines).filter(({ inventory }) => inventory?.secrets === undefined))
    for (const { path, operation, uses, issues, isPublic, needsSudo } of routes) {
      for (const { folder } of Object.values(uses ?? {}))
        expect(isSettingsPath(`${kind}/${folder}a`), folder).toBe(true);
      if (operation === 'write' && !needsSudo && (isPublic || (uses ?? issues) !== undefined))
        expect.soft(isSettingsPath(`${kind}/${path}`), path).toBe(false);
    }
});
