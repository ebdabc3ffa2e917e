import { expect, test } from 'vitest';
import { formatRestoreResource, parseRestoreResource } from './restore-resource.ts';

test('restore resource names do not collide with Raft snapshot ids', () => {
  const id = 'ef'.repeat(32);
  for (const resource of [
    { kind: 'file', id },
    { kind: 'receipt', id },
    { kind: 'space', id, bytes: 0 },
  ] as const)
    expect(parseRestoreResource(formatRestoreResource(resource))).toEqual(resource);
  const malformed = [`saved/${id}0`, `saved/../${id}`, `held/${id}\n`, `held/${id}/1`, `space/${id}`, `space/${id}/-1`];
  for (const name of ['', id, `${'7'.padStart(16, '0')}-${id}`, ...malformed])
    expect(parseRestoreResource(name)).toBeUndefined();
});
