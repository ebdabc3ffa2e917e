// Test-only module, loaded into a node with `node --import`. Injects the faults listed in the fault file.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';
import { interceptFsyncCalls, type FsyncInterceptor } from '../../support/patch-syncs.ts';
import { type FaultFile, faultFileName, faultFilePollMs } from './fault-file.ts';

if (isMainThread) {
  const config = process.argv[process.argv.indexOf('--config') + 1] ?? '';
  const faults = watchFaultFile(join(dirname(config), faultFileName));
  patchClock(faults);
  await patchDisk(faults);
  // Ignore SIGXFSZ, so that exceeding the file size limit fails the write instead of killing the process.
  process.on('SIGXFSZ', () => undefined);
}

function watchFaultFile(file: string): () => FaultFile {
  const read = (): FaultFile => JSON.parse(readFileSync(file, 'utf8'));
  let newest = read();
  setInterval(() => (newest = read()), faultFilePollMs).unref();
  return () => newest;
}

/** Patches `Date.now` to apply clock faults. The monotonic clock is unaffected. */
function patchClock(faults: () => FaultFile): void {
  const now = Date.now;
  Date.now = () => {
    const { clock } = faults();
    const realMs = now();
    switch (clock.kind) {
      case 'accurate':
        return realMs;
      case 'off':
        return realMs + clock.byMs;
      case 'strobe':
        return realMs + (Math.floor(realMs / clock.everyMs) % 2 === 0 ? clock.byMs : -clock.byMs);
      default:
        return clock satisfies never;
    }
  };
}

/** Applies disk faults to every synced write of the log and the state, and every fsync. */
async function patchDisk(faults: () => FaultFile): Promise<void> {
  const sync: FsyncInterceptor = async (realSync, unsynced) => {
    const { disk } = faults();
    switch (disk.kind) {
      case 'healthy':
        return await realSync();
      case 'failing-sync':
        await unsynced();
        throw new Error('IO error: a fault of chaos: Input/output error');
      case 'slow-sync':
        await pause(disk.ms);
        return await realSync();
      case 'stalled-sync':
        while (faults().disk.kind === 'stalled-sync') await pause(faultFilePollMs);
        return await realSync();
      default:
        return disk satisfies never;
    }
  };
  await interceptFsyncCalls(sync);
}
