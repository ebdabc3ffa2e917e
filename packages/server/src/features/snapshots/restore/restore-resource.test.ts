import { expect, test } from 'vitest';
import {
  parseRestoreResource,
  formatRestoreFileResourceName,
  formatRestoreReceiptResourceName,
} from './restore-installer.ts';

test('restore file and receipt names do not collide with Raft snapshot ids', () => {
  const id = 'ef'.repeat(32);
  expect(parseRestoreResource(formatRestoreFileResourceName(id))).toEqual({ kind: 'file', id });
  expect(parseRestoreResource(formatRestoreReceiptResourceName(id))).toEqual({ kind: 'receipt', id });
  for (const name of ['', id, `${'7'.padStart(16, '0')}-${id}`, `saved/${id}0`, `saved/../${id}`, `held/${id}\n`])
    expect(parseRestoreResource(name)).toBeUndefined();
});
