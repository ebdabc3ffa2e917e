// Preloaded into a node with `--import heap-probe.ts?folder=FOLDER`.
// Each SIGUSR2 writes the heap's size to FOLDER/PID.json.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getHeapCodeStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

export interface HeapSample {
  readonly heap_mib: number;
  /** The part of the heap that holds compiled code and bytecode. */
  readonly code_mib: number;
  /** Buffers and other memory that heap objects own. */
  readonly external_mib: number;
  /** Sockets, timers and requests that keep the event loop alive. */
  readonly resources: number;
}

/** Measures this thread after a full garbage collection. */
export function sampleHeap(): HeapSample {
  setFlagsFromString('--expose-gc');
  // The second collection waits until the buffers of the first are freed.
  runInNewContext('gc(); gc()');
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const toMebibytes = (bytes: number): number => Number((bytes / 2 ** 20).toFixed(2));
  return {
    heap_mib: toMebibytes(heapUsed),
    code_mib: toMebibytes(code.code_and_metadata_size + code.bytecode_and_metadata_size),
    external_mib: toMebibytes(external),
    resources: process.getActiveResourcesInfo().length,
  };
}

const folder = new URL(import.meta.url).searchParams.get('folder');
if (folder !== null)
  process.on('SIGUSR2', () => {
    const file = join(folder, `${process.pid}.json`);
    writeFileSync(`${file}.new`, JSON.stringify(sampleHeap()));
    renameSync(`${file}.new`, file);
  });
