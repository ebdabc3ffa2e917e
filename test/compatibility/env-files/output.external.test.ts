// Gives the output of `formatEnvFile` to the loaders. Its own format.external.test.ts gives it to the shells.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { formatEnvFile } from '@lockstep/service/env-file/format';
import { FormatError } from '@lockstep/service/env-file/format-error';
import type { EnvFileReader } from '@lockstep/service/env-file/readers';
import { parse } from 'dotenv';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import { loadWithCompose, loadWithPython } from './loaders.fixture.ts';

const folder = createTemporaryFolder('lockstep-env-output-');
afterAll(() => folder.remove());

const units = [...Array.from('anr01 \t\n\r\'"`$\\\\#=:~{}!éà中😀\u2028\u0085'), '${V0}', '$V0'];
const random = await fc.sample(fc.string({ unit: fc.constantFrom(...units), maxLength: 7 }), {
  numRuns: 5_000,
  seed: 1,
});
const known = ["it's $5", 'a\\\\b', 'a\\', "it's `a`", `{"nom":"l'été"}`, `it's 中"\nADDED=1\n# end\n`, '中1'];

function isWritten(value: string, reader: EnvFileReader | undefined): boolean {
  try {
    formatEnvFile([{ name: 'A', value }], { reader });
    return true;
  } catch (error) {
    if (!(error instanceof FormatError)) throw error;
    return false;
  }
}

describe.each<[EnvFileReader, (file: string, text: string) => object | undefined]>([
  ['python-dotenv', (file) => loadWithPython([file])[0]],
  ['docker-compose', loadWithCompose],
  ['node-dotenv', (_file, text) => parse(text)],
  // The parser of `node --env-file`.
  ['node-dotenv', (_file, text) => parseEnv(text)],
])('%s', (loader, load) => {
  it.each([undefined, loader])('gets each value that is written for the reader %s, and no other variable', (reader) => {
    const values = [...known, 'a${X}', ...random].filter((value) => isWritten(value, reader));
    expect(values.length).toBeGreaterThan(random.length / 2);
    const variables = values.map((value, index) => ({ name: `V${index}`, value }));
    const text = formatEnvFile(variables, { reader });
    const file = join(folder.path, '.env');
    writeFileSync(file, text);
    expect(load(file, text)).toEqual(Object.fromEntries(variables.map(({ name, value }) => [name, value])));
  });

  it('has a form for the usual values without a common one', () => {
    expect(known.filter((value) => !isWritten(value, loader))).toEqual([]);
  });
});
