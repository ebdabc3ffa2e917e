import type { StoredInvite } from '@lockstep/engine-system/facts.generated';
import { expect, test } from 'vitest';
import { selectInvitesToPrune } from './invite.ts';
import { storedInvitesMax } from './limits.ts';

const nowMs = 1_000;
const isUsable = ({ use, expiresMs }: StoredInvite): boolean => use === undefined && expiresMs > nowMs;

function createInvite(id: number, options: { readonly isUsed?: boolean; readonly expiresMs: number }): StoredInvite {
  const use = options.isUsed === true ? { node: 7, pin: 'ab' } : undefined;
  const key = Buffer.alloc(32);
  return { id: String(id), key, note: '', isVoter: true, createdMs: 0, expiresMs: options.expiresMs, use };
}

test('prunes the oldest used or expired invitation to make room for a new one', () => {
  const expired = Array.from({ length: storedInvitesMax - 2 }, (_, index) =>
    createInvite(index, { expiresMs: nowMs - index }),
  );
  const open = createInvite(1_000, { expiresMs: nowMs + 1 });
  expect(selectInvitesToPrune([open, ...expired], isUsable)).toEqual([]);
  expect(
    selectInvitesToPrune([open, ...expired, createInvite(2_000, { isUsed: true, expiresMs: nowMs + 9 })], isUsable),
  ).toEqual([String(storedInvitesMax - 3)]);
});

test('never prunes an invitation that is still usable', () => {
  const open = Array.from({ length: storedInvitesMax + 3 }, (_, index) =>
    createInvite(index, { expiresMs: nowMs + 1 }),
  );
  expect(selectInvitesToPrune(open, isUsable)).toEqual([]);
});
