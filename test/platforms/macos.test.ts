// Checks what can be checked without a Mac: the packages that an installation on one would get.
import { globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { installDependencies } from '../../scripts/package/build-server.ts';

/** The values of `cputype` in <mach/machine.h>. */
const cpuTypes = { arm64: 0x0100_000c, x64: 0x0100_0007 };

/** Returns the CPU types of a Mach-O file, which a universal binary has several of. See <mach-o/fat.h>. */
function listCpuTypes(file: Buffer): readonly number[] {
  if (file.readUInt32LE(0) === 0xfeed_facf) return [file.readUInt32LE(4)];
  if (file.readUInt32BE(0) !== 0xcafe_babe) return [];
  return Array.from({ length: file.readUInt32BE(4) }, (_, index) => file.readUInt32BE(8 + 20 * index));
}

test.each(['arm64', 'x64'] as const)('install:user gets every native module for a Mac with %s', (architecture) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'lockstep-macos-'));
  installDependencies(folder.path, { platform: 'darwin', architectures: [architecture] }, false);
  const cwd = join(folder.path, 'node_modules');
  const read = (file: string): Buffer => readFileSync(join(cwd, file));
  const modules = globSync('**/*.node', { cwd }).filter((file) =>
    listCpuTypes(read(file)).includes(cpuTypes[architecture]),
  );
  const rocksDb = `@harperfast/rocksdb-js-darwin-${architecture}/rocksdb-js.node`;
  expect(modules.sort()).toEqual([
    rocksDb,
    `@koromix/koffi-darwin-${architecture}/darwin_${architecture}/koffi.node`,
    'classic-level/prebuilds/darwin-x64+arm64/classic-level.node',
  ]);
  // RocksDB has this error message only if it was compiled to flush the drive's cache.
  expect(read(rocksDb).includes('while fcntl(F_FULLFSYNC)')).toBe(true);
  // The program gets a copy of the running Node.js instead.
  expect(globSync('node-*/bin/node', { cwd })).toEqual([]);
});
