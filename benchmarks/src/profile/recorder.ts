// Preloaded into a node with `--import recorder.ts?folder=FOLDER`. The first SIGUSR2 starts a CPU profile and creates
// FOLDER/PID.started. The second stops it and writes FOLDER/PID.cpuprofile.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startProfile } from './start-profile.ts';

const folder = new URL(import.meta.url).searchParams.get('folder');
if (folder !== null) recordInto(join(folder, String(process.pid)));

function recordInto(stem: string): void {
  process.once('SIGUSR2', () => {
    const stop = startProfile();
    process.once('SIGUSR2', () => {
      // Write and rename, so that readers never see a partial file.
      writeFileSync(`${stem}.new`, JSON.stringify(stop()));
      renameSync(`${stem}.new`, `${stem}.cpuprofile`);
    });
    writeFileSync(`${stem}.started`, '');
  });
}
