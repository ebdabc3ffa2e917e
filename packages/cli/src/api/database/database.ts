import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import { formatJson } from '../../program/output.ts';

const exitCheckFailed = 2;

/** Builds the `lockstep database` command, which tests a role against the real database. */
export function buildDatabaseCommand(connect: SessionFactory, exitWith: (code: number) => void): Command {
  const database = command('database', 'test database credentials', ['lockstep database try postgresql app']);
  database.addCommand(
    command('try', 'test a role on the real database: create an account, log in, renew it and drop it', [
      'lockstep database try postgresql app',
      'lockstep database try --mount=db postgresql app',
    ])
      .setProperties({ isSingleRequest: true })
      .argument('<connection>')
      .argument('<role>')
      .option('--mount <path>', 'where the engine is mounted', 'database')
      .action(async (connection: string, role: string, options: { readonly mount: string }, self: Command) => {
        const { api, format, terminal } = connect(self);
        const mount = options.mount.replace(/\/$/, '');
        const { data = {}, warnings } = await api.call('write', `${mount}/try/${connection}/${role}`, {});
        terminal.print(format === 'json' ? formatJson(data) : formatReport(data));
        for (const warning of warnings) terminal.printError(`WARNING! ${warning}\n`);
        if (data['success'] !== true) exitWith(exitCheckFailed);
      }),
  );
  return database;
}

function formatReport(data: JsonObject): string {
  const steps = Array.isArray(data['steps']) ? data['steps'] : [];
  const lines = steps.flatMap(({ step, error, statements }) => [
    `${error === '' ? 'ok     ' : 'FAILED '} ${step}`,
    ...(Array.isArray(statements) ? statements : []).map((statement) => indentStatement(String(statement))),
    ...(error === '' ? [] : [`        → ${error}`]),
  ]);
  const verdict =
    data['success'] === true
      ? 'Dynamic credentials work with this database: creation, login, renewal and revocation succeeded.'
      : 'Dynamic credentials do not work yet: see the failed step. The cluster removes any test account.';
  return `${[...lines, '', verdict].join('\n')}\n`;
}

function indentStatement(statement: string): string {
  return statement
    .split('\n')
    .filter((line) => line.trim() !== ';' && line.trim() !== '')
    .map((line) => `          ${line}`)
    .join('\n');
}
