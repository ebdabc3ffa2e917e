import type { DelegationClient } from '@lockstep/contract/delegation';
import { LockstepError } from '@lockstep/contract/errors';
import { MountId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { revokeInOtherMounts } from './revoke-in-other-mounts.ts';

test('skips a mount that fails or whose facts exceed the remaining 256 KiB, and asks those after it', async () => {
  const kibibytes = new Map(Object.entries({ first: 200, failing: undefined, large: 57, last: 56 }));
  const delegation: DelegationClient = {
    findAccessor: () => undefined,
    listPeers: () => [...kibibytes.keys()],
    send: async (path, { operation }) => {
      if (operation === 'read') return { data: { hasIssuers: true }, facts: [] };
      const size = kibibytes.get(path);
      if (size === undefined) throw new LockstepError('failed-precondition', 'the mount is damaged');
      return { data: {}, facts: [{ mount: MountId(path), factVersion: 1, fact: new Uint8Array(size * 1024) }] };
    },
  };
  const facts = await revokeInOtherMounts(delegation, ['AA==']);
  expect(facts.map(({ fact }) => fact.length / 1024)).toEqual([200, 56]);
});
