import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { shell } from './command-line.ts';

const printable = Array.from('a \'"`$\\=:~;*?!#%&|<>(){}[],中😀');

// Dash 0.5.12 has no `$'…'`, and so does not restore a control character.
it.each([
  ['bash', [...printable, '\n', '\u001B', '\u202E']],
  ['zsh', [...printable, '\n', '\u001B', '\u202E']],
  ['dash', printable],
])('passes every value as one word in %s', async (program, units) => {
  const values = await fc.sample(fc.string({ unit: fc.constantFrom(...units), maxLength: 6 }), {
    numRuns: 2_000,
    seed: 1,
  });
  const output = execFileSync(program, { input: shell`printf '%s\\0' ${values}`, encoding: 'utf8' });
  expect(output.split('\0').slice(0, -1)).toEqual(values);
});
