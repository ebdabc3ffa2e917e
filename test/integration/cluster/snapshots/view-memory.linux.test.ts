import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { nodeJsArguments, nodeJsEnvironment } from '@lockstep/dev-cluster/runtime-options';
import { expect, it } from 'vitest';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';

const program = join(import.meta.dirname, 'read-views.fixture.ts');

it.each([
  { records: 60_000, views: 10 },
  { records: 300_000, views: 1 },
])(
  'bounds the memory of views: $views of $records records',
  async ({ records, views }) => {
    const folder = createTemporaryFolder('lockstep-views-').path;
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [...nodeJsArguments, program, folder, String(records), String(views)],
      { env: { ...process.env, ...nodeJsEnvironment } },
    );
    expect(Number.parseInt(stdout, 10)).toBeLessThan(160);
  },
  300_000,
);
