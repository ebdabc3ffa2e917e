// Test-only module, loaded into a node with `node --import`. Sets the source address of outbound connections and
// injects the clock and disk faults listed in the fault file.
import { readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';
import { patchSyncs, type Sync } from '../../support/patch-syncs.ts';
import { type FaultFile, faultFileName, rereadEveryMs } from './fault-file.ts';

if (isMainThread) {
  const config = process.argv[process.argv.indexOf('--config') + 1] ?? '';
  const faults = watched(join(dirname(config), faultFileName));
  dialFrom(faults().source);
  bendClock(faults);
  await failDisk(faults);
  // Ignore SIGXFSZ, so that exceeding the file size limit fails the write instead of killing the process.
  process.on('SIGXFSZ', () => undefined);
}

function watched(file: string): () => FaultFile {
  const read = (): FaultFile => JSON.parse(readFileSync(file, 'utf8'));
  let newest = read();
  setInterval(() => (newest = read()), rereadEveryMs).unref();
  return () => newest;
}

/** Binds all outbound loopback connections to the address `source`. */
function dialFrom(source: string): void {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with the socket that it was called on
  const connect = Socket.prototype.connect;
  Socket.prototype.connect = function connectFrom(this: Socket, ...args: never[]): Socket {
    // net.connect() passes its own arguments on as one array.
    const [first]: readonly unknown[] = args;
    const options: unknown = Array.isArray(first) ? first[0] : first;
    if (isTarget(options) && options.host.startsWith('127.')) options.localAddress = source;
    return Reflect.apply(connect, this, args);
  };
}

function isTarget(options: unknown): options is { readonly host: string; localAddress?: string } {
  return typeof options === 'object' && options !== null && 'host' in options && typeof options.host === 'string';
}

/** Patches `Date.now` to apply clock faults. The monotonic clock is unaffected. */
function bendClock(faults: () => FaultFile): void {
  const now = Date.now;
  Date.now = () => {
    const { clock } = faults();
    const right = now();
    switch (clock.kind) {
      case 'right':
        return right;
      case 'off':
        return right + clock.byMs;
      case 'strobe':
        return right + (Math.floor(right / clock.everyMs) % 2 === 0 ? clock.byMs : -clock.byMs);
      default:
        return clock satisfies never;
    }
  };
}

/** Applies disk faults to every synchronous LevelDB write and every fsync. */
async function failDisk(faults: () => FaultFile): Promise<void> {
  const sync: Sync = async (honest, unsynced) => {
    const { disk } = faults();
    switch (disk.kind) {
      case 'sound':
        return await honest();
      case 'failing-sync':
        await unsynced();
        throw new Error('IO error: a fault of chaos: Input/output error');
      case 'slow-sync':
        await pause(disk.ms);
        return await honest();
      case 'stalled-sync':
        while (faults().disk.kind === 'stalled-sync') await pause(rereadEveryMs);
        return await honest();
      default:
        return disk satisfies never;
    }
  };
  await patchSyncs(sync);
}
