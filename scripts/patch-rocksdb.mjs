// Makes the RocksDB binding load with the libstdc++ of GCC 11, which RHEL 9 and Amazon Linux 2023 have.
// docs/design/decisions.md explains the change, and how to repeat it for another version of the binding.
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';

/**
 * The binaries of version 2.18.0 for x64 and arm64, by their SHA-256 hash. The offsets are those of the entries for
 * GLIBCXX_3.4.11 and GLIBCXX_3.4.30 in the section `.gnu.version_r`.
 */
const patches = [
  {
    originalHash: '9aad171ee5a8524c062dbba341edb1313f122a3c44dd94decd3c8adfeb9d62c9',
    patchedHash: '9c17fc47294c78675b6fd760a5de10de4b897100ff965c6a1abcfba7c03c7042',
    olderOffset: 0x21cc78,
    newerOffset: 0x21cca8,
  },
  {
    originalHash: '2107c2666a6742c6e4f72d3b87e9e8fd98e619a2a43e28d687dfb866f707a46b',
    patchedHash: 'be25b6ab861ce8cc3f949db15c00c9e364f7265404cdf703e8af4a4e3cb3f3ea',
    olderOffset: 0x21cb58,
    newerOffset: 0x21cb88,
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
export function patchRocksDb(/** @type {string} */ file) {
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

function computeHash(/** @type {Buffer} */ bytes) {
  return createHash('sha256').update(bytes).digest('hex');
}
