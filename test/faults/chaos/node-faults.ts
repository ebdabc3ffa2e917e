// Loaded into a node by `node --import`, for tests only: gives the process an address of its own to dial from, and a clock and a
// disk that fail when the fault file says so.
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
  // Whoever limits the size of a process's files wants to see a write fail, not the process end by the signal's default.
  process.on('SIGXFSZ', () => undefined);
}

function watched(file: string): () => FaultFile {
  const read = (): FaultFile => JSON.parse(readFileSync(file, 'utf8'));
  let newest = read();
  setInterval(() => (newest = read()), rereadEveryMs).unref();
  return () => newest;
}

/** Everything that this process dials on loopback comes from `source`. */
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

/** The wall clock only: the monotonic one is right whatever somebody sets. */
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

/** Every synced write of LevelDB and every sync of a file goes by the fault file. */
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
