// Files are real. The simulation accesses them synchronously, after a virtual delay.
import fs from 'node:fs';
import { Readable, Transform } from 'node:stream';
import zlib from 'node:zlib';
import { currentProcess, delay } from './virtual-time.ts';

const descriptors = new Set<number>();
/** The paths of the files whose writes fail. */
export const fullFiles: Set<string> = new Set();
/** By path, a function that delays or fails the file's next write. */
export const beforeNextWrite: Map<string, () => Promise<void>> = new Map();

/** Returns a function that calls `work` after the delay of a disk access. */
export function withDiskDelay<Args extends unknown[], R>(work: (...args: Args) => R): (...args: Args) => Promise<R> {
  return (...args) => delay(0.1).then(() => work(...args));
}

export const waitForSync = (): Promise<void> => delay(currentProcess.getStore()?.machine.syncMs ?? 1);

/** Closes the files that crashed nodes have left open. */
export function closeFiles(): void {
  for (const fd of descriptors) fs.closeSync(fd);
  descriptors.clear();
  fullFiles.clear();
  beforeNextWrite.clear();
}

export function installFiles(): void {
  const { readFileSync } = fs;
  for (const name of 'access mkdir readdir readFile realpath rename rm stat unlink writeFile'.split(' '))
    Reflect.set(fs.promises, name, withDiskDelay(Reflect.get(fs, `${name}Sync`)));
  Object.assign(fs.promises, {
    statfs: withDiskDelay(() => ({ bsize: 4096, bavail: 2 ** 28, blocks: 2 ** 29 })),
    open: withDiskDelay(openFile),
  });
  async function* read(path: string, start: number | undefined): AsyncIterable<Buffer> {
    yield await withDiskDelay(() => readFileSync(path).subarray(start))();
  }
  Object.assign(fs, {
    createReadStream: (path: string, { start }: { start?: number } = {}) => Readable.from(read(path, start)),
    fsyncSync: () => undefined,
  });
  Object.defineProperty(zlib, 'createGunzip', { value: createGunzip });
}

function openFile(path: string, flags: fs.OpenMode = 'r', mode?: fs.Mode): object {
  // A real fsync would only cost time.
  const fd = fs.openSync(path, typeof flags === 'number' ? flags & ~fs.constants.O_SYNC : flags, mode);
  descriptors.add(fd);
  const close = withDiskDelay(() => descriptors.delete(fd) && fs.closeSync(fd));
  const write = withDiskDelay((...args: [Buffer]) => {
    if (fullFiles.has(path)) throw new Error('ENOSPC: no space left on device');
    return { bytesWritten: fs.writeSync(fd, ...args) };
  });
  return {
    fd,
    sync: waitForSync,
    datasync: waitForSync,
    read: withDiskDelay((buffer: Buffer, ...rest: []) => ({ buffer, bytesRead: fs.readSync(fd, buffer, ...rest) })),
    write: (...args: [Buffer]) => {
      const before = beforeNextWrite.get(path);
      beforeNextWrite.delete(path);
      return before === undefined ? write(...args) : before().then(() => write(...args));
    },
    writeFile: withDiskDelay((data: Buffer) => fs.writeFileSync(fd, data)),
    stat: withDiskDelay(() => fs.fstatSync(fd)),
    chmod: withDiskDelay((bits: fs.Mode) => fs.fchmodSync(fd, bits)),
    close,
    [Symbol.asyncDispose]: close,
  };
}

function createGunzip(): Transform {
  const chunks: Buffer[] = [];
  const stream = new Transform({
    transform: (chunk: Buffer, _encoding, done) => {
      chunks.push(chunk);
      done();
    },
    flush: (done) => done(null, zlib.gunzipSync(Buffer.concat(chunks))),
  });
  return Object.defineProperty(stream, 'bytesWritten', { get: () => Buffer.concat(chunks).length });
}
