// `npm run generate -- recording [NAME]` records a log and a snapshot for later versions to replay.
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createRecording } from './record.fixture.ts';
import { recordingsFolder } from '../../support/recording.fixture.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';

process.exitCode = await main(process.argv[2]);

async function main(requestedName: string | undefined): Promise<number> {
  mkdirSync(recordingsFolder, { recursive: true });
  const numbers = readdirSync(recordingsFolder).map((existing) => Number(existing.slice(1)));
  const name = requestedName ?? `v${Math.max(0, ...numbers) + 1}`;
  const folder = join(recordingsFolder, name);
  if (!/^v\d{1,4}$/.test(name)) return fail(`invalid recording name "${name}"; use v followed by a number`);
  if (existsSync(folder)) return fail(`${relative(repositoryRoot, folder)} already exists; recordings are immutable`);
  await createRecording(folder, name);
  console.log(`recorded ${relative(repositoryRoot, folder)}: commit it`);
  return 0;
}

function fail(reason: string): number {
  console.error(`record: ${reason}`);
  return 1;
}
