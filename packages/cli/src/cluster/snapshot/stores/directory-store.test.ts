import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeBackupFile, backupSpaceCheckIntervalBytes } from './directory-store.ts';

test('abandons a backup that would leave too little free space, and deletes its partial file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-directory-store-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const writing = writeBackupFile(
    join(folder, 'a.snapshot'),
    async (write) => {
      for (let count = 0; count < 4; count++) await write(Buffer.alloc(backupSpaceCheckIntervalBytes / 2));
    },
    Number.MAX_SAFE_INTEGER,
  );
  await expect(writing).rejects.toMatchObject({ code: 'disk-full' });
  expect(readdirSync(folder)).toEqual([]);
});
