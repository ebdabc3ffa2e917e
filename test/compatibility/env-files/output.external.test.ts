// Gives the output of `formatEnvFile` to the loaders. Its own format.external.test.ts gives it to the shells.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatEnvFile } from '@lockstep/service/env-file/format';
import { parseEnvFile } from '@lockstep/service/env-file/parse';
import { afterAll, describe, expect, it } from 'vitest';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import { loadWithCompose, loadWithPython, type Variables } from './loaders.fixture.ts';

const folder = createTemporaryFolder('lockstep-env-output-');
afterAll(() => folder.remove());

describe('a value with an apostrophe, and a non-ASCII character before a special one', () => {
  const endings = ['"', '\\', '$', '$5', '\\$', '\\\\n', '1"', '""', '"\nADDED=1\n# end\n', '"中1'];
  const values = ['中', 'я', 'à', '😀'].flatMap((character) => endings.map((ending) => `it's ${character}${ending}`));
  const variables = [...values, 'last'].map((value, index) => ({ name: `V${index}`, value }));
  const text = formatEnvFile(variables);

  it.each<[string, (file: string) => Variables | undefined]>([
    ['python-dotenv', (file) => loadWithPython([file])[0]],
    ['Docker Compose', loadWithCompose],
    ['Lockstep', () => Object.fromEntries(parseEnvFile(text).variables)],
  ])('reaches %s unchanged, and sets no other variable', (_loader, load) => {
    const file = join(folder.path, '.env');
    writeFileSync(file, text);
    expect(load(file)).toEqual(Object.fromEntries(variables.map(({ name, value }) => [name, value])));
  });
});
