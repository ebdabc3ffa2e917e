// Makes the RocksDB binding load with the libstdc++ of GCC 11, which RHEL 9 and Amazon Linux 2023 have.
// docs/design/decisions.md explains the change, and how to repeat it for another version of the binding.
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';

/**
 * The binaries of version 2.15.0 for x64 and arm64, by their SHA-256 hash. The offsets are those of the entries for
 * GLIBCXX_3.4.11 and GLIBCXX_3.4.30 in the section `.gnu.version_r`.
 */
const patches = [
  {
    originalHash: '65bcb511283b33118f8c10b43827bbecaddbda4aff5c2ca6667493d60b263fac',
    patchedHash: '8dff773a46b3c1b745ab9c7c86fe81381a50eb6f5003091abf0b18c4a71714d2',
    olderOffset: 0x2025a0,
    newerOffset: 0x2025d0,
  },
  {
    originalHash: 'd996f4c463b04fc2d2d70f6edcc766b53138e07c736e3339af4447bb8f396745',
    patchedHash: '3e793a358e1b6c2b22f58564128b9e23e555fae2db8498937db91762146a9d89',
    olderOffset: 0x2024f0,
    newerOffset: 0x202520,
  },
];
/** The offsets of `vna_hash` and `vna_name` in an `Elf64_Vernaux`. Each has four bytes. */
const versionFields = [0, 8];

/**
 * Replaces the binding `file` with a copy that asks for `condition_variable::wait` in its older version. The file may
 * be a hard link into pnpm's store, so it is never changed in place. Does nothing if it is such a copy already.
 *
 * @throws If the file or the result does not have the expected hash.
 */
export function patchRocksDb(file) {
  const bytes = readFileSync(file);
  const hash = computeHash(bytes);
  if (patches.some(({ patchedHash }) => patchedHash === hash)) return;
  const patch = patches.find(({ originalHash }) => originalHash === hash);
  if (patch === undefined)
    throw new Error(`${file} has an unknown hash; after an upgrade of the binding, update scripts/patch-rocksdb.mjs`);
  for (const field of versionFields)
    bytes.writeUInt32LE(bytes.readUInt32LE(patch.olderOffset + field), patch.newerOffset + field);
  if (computeHash(bytes) !== patch.patchedHash) throw new Error(`the patched copy of ${file} has an unexpected hash`);
  writeFileSync(`${file}.new`, bytes);
  renameSync(`${file}.new`, file);
}

function computeHash(bytes) {
  return createHash('sha256').update(bytes).digest('hex');
}
