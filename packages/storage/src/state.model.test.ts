import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { measureState } from './state-directory.ts';
import type { ModelRun } from './state-model.fixture.ts';

const seed = Number(process.env['LOCKSTEP_MODEL_SEED'] ?? 1);
const scale = Number(process.env['LOCKSTEP_MODEL_SCALE'] ?? 1);

/** An entry writes about 450 kB, and RocksDB compacts after four write buffers of 16 MiB. */
const entryBytes = 450_000;
const processes = [
  { entries: 1000, ending: 'kill' },
  { entries: 150, ending: 'close' },
  { entries: 150, ending: 'kill' },
  { entries: 50, ending: 'close' },
] as const;

const directory = mkdtempSync(join(tmpdir(), 'lockstep-model-'));
afterAll(() => rmSync(directory, { recursive: true }));
let syncedIndex = 0;

// Each round continues with the previous round's state.
const rounds = Array.from({ length: scale }, (_, at) => at + 1);

it.each(rounds)(
  `equals a map through compactions, long views, reopenings and kills (seed ${seed}, round %i)`,
  async () => {
    for (const { entries, ending } of processes) {
      const run: ModelRun = { directory, seed, syncedIndex, lastIndex: syncedIndex + entries, ending };
      const args = [join(import.meta.dirname, 'state-model.fixture.ts'), JSON.stringify(run)];
      const { status, signal, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
      expect(signal ?? status, stderr).toBe(ending === 'kill' ? 'SIGKILL' : 0);
      syncedIndex = Math.max(syncedIndex, ...stdout.split('\n').map(Number));
    }
    // The live values take 50 MB. Only compactions can have removed the others.
    expect((await measureState(directory)).bytes).toBeLessThan(Math.min(syncedIndex * entryBytes, 600e6) / 2);
  },
);
