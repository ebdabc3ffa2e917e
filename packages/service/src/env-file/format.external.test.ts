// Loads env files in the real shells, also in locales whose characters can end with the byte of a backslash.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFileReservation } from '../delivery/reserved-variables.ts';
import { quoteForShell } from '../delivery/shell-syntax.ts';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { formatEnvFile } from './format.ts';

const shells = { bash: ['--norc'], zsh: ['-f'], dash: [] } as const;
const locales = ['en_US.UTF-8', 'zh_CN.GBK', 'zh_CN.GB18030', 'ja_JP.SHIFT_JIS', 'zh_TW.BIG5'];
const folder = mkdtempSync(join(tmpdir(), 'lockstep-shells-'));
const env = { PATH: process.env['PATH'], LOCPATH: folder };
afterAll(() => rmSync(folder, { recursive: true }));

/** Returns what a script prints after the shell has loaded `file`. */
function load(shell: keyof typeof shells, file: string, script: string, locale = 'C'): string {
  writeFileSync(join(folder, 'vars'), file);
  rmSync(join(folder, 'ran'), { force: true });
  const args = [...shells[shell], '-c', `. ./vars; ${script}`];
  return spawnSync(shell, args, { cwd: folder, env: { ...env, LC_ALL: locale }, encoding: 'utf8' }).stdout;
}

describe('quoting', async () => {
  const units = [...Array.from('a1 \n\'"`$\\=:~;中表éáÿàÉ😀'), '$(:>ran)', '=ls'];
  const random = await fc.sample(fc.string({ unit: fc.constantFrom(...units), maxLength: 6 }), {
    numRuns: 3_000,
    seed: 1,
  });
  const attacks = [
    "'中$(:>ran)",
    "'中1$(:>ran)",
    `'中";:>ran;"`,
    "'中`:>ran`",
    `'中"\n# end\n:>ran\n中\n`,
    `-%s'中"中1`,
  ];
  const words = ['=ls', 'a:=ls', '中1', "'中1", ...attacks, ...random];
  const variables = words.map((value, index) => ({ name: `V${index}`, value }));
  const print = `printf '%s\\0' ${variables.map(({ name }) => `"$${name}"`).join(' ')}`;

  beforeAll(() => {
    for (const locale of locales) {
      const [language = '', charset = ''] = locale.split('.');
      execFileSync('localedef', ['--no-warnings=ascii', '-i', language, '-f', charset, join(folder, locale)]);
    }
  }, 120_000);

  describe.each(['bash', 'zsh', 'dash'] as const)('in %s', (shell) => {
    it.each(['C', ...locales])('keeps every value in the locale %s', (locale) => {
      const inherited = load(shell, formatEnvFile(variables, { reader: 'shell' }), print, locale);
      expect(inherited.split('\0').slice(0, -1)).toEqual(words);
      const assigned = load(
        shell,
        formatEnvFile([{ name: 'LC_ALL', value: locale }, ...variables], { reader: 'shell' }),
        print,
      );
      expect(assigned.split('\0').slice(0, -1)).toEqual(words);
      const commands = words.map((word) => `printf '%s\\0' ${quoteForShell(word) || "''"}\n`);
      expect(load(shell, commands.join(''), '', locale).split('\0').slice(0, -1)).toEqual(words);
    });
  });
});

describe('reserved names', () => {
  const listed = [
    load('bash', '', 'compgen -v'),
    load('zsh', '', 'print -l ${(k)parameters}'),
    load('dash', '', 'set').replaceAll(/=.*/g, ''),
    // Zsh lists these only after they are set.
    'ERRNO ZLE_RPROMPT_INDENT',
  ];
  const names = [...new Set(listed.join(' ').match(/\b[A-Za-z_]\w*/g))];

  it('has the names of each shell', () => {
    expect(names).toEqual(expect.arrayContaining(['BASHPID', 'COLUMNS', 'module_path', 'OPTIND']));
  });

  it.each(['bash', 'zsh', 'dash'] as const)(
    'allows no variable that runs a command or changes a search path in %s',
    (shell) => {
      const printPaths = 'echo "$PATH $FPATH $CDPATH $MODULE_PATH $MAILPATH"';
      const unsafe = names.filter((name) =>
        ['path[$(:>ran)]', 'indirect'].some((value) => {
          const variables = [
            { name: 'indirect', value: 'path[$(:>ran)]' },
            { name, value },
          ];
          if (findFileReservation({ name, value }) !== undefined) return false;
          return load(shell, formatEnvFile(variables), printPaths).includes(value) || existsSync(join(folder, 'ran'));
        }),
      );
      expect(unsafe).toEqual([]);
    },
    120_000,
  );
});
