// `npm run generate -- recording [NAME]` records a log and a snapshot for later versions to replay.
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { record } from './record.fixture.ts';
import { recordingsFolder } from '../../support/recording.fixture.ts';
import { root } from '../../../scripts/source-tree.ts';

process.exitCode = await main(process.argv[2]);

async function main(given: string | undefined): Promise<number> {
  mkdirSync(recordingsFolder, { recursive: true });
  const name = given ?? `v${readdirSync(recordingsFolder).length + 1}`;
  const folder = join(recordingsFolder, name);
  if (!/^v\d{1,4}$/.test(name)) return refuse(`invalid recording name "${name}"; use v followed by a number`);
  if (existsSync(folder))
    return refuse(`${relative(root, folder)} already exists; recordings are immutable`);
  await record(folder, name);
  console.log(`recorded ${relative(root, folder)}: commit it`);
  return 0;
}

function refuse(why: string): number {
  console.error(`record: ${why}`);
  return 1;
}
