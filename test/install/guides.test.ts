// Uses only the files of the signed release.
import { join } from 'node:path';
import { inject, test } from 'vitest';
import { followGuides, readGuides } from '../docs/getting-started.fixture.ts';
import { docCommandEnv } from '../docs/page-commands.ts';

const installation = join(inject('installFolder'), 'opt/lockstep');

test('the first two guides work with the archive in place of a checkout', async () => {
  const pages = readGuides(installation).slice(0, 2).join('');
  await followGuides(installation, pages.slice(pages.indexOf('## 2.')), `${installation}/bin:${docCommandEnv.PATH}`);
});

test("lockstep dev creates accounts in the system's PostgreSQL", async () => {
  const commands = `cd
lockstep dev > dev.log &
until grep -s ' export ' dev.log > dev.env; do kill -0 $!; sleep 1; done
. ./dev.env
lockstep run --env PGUSER=database/creds/app#username --env PGPASSWORD=database/creds/app#password -- psql -Atc 'SELECT 1' # prints: 1`;
  await followGuides(installation, ['```sh', commands, '```'].join('\n'), `${installation}/bin:/usr/bin:/bin`);
});
