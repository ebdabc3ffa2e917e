import { LockstepError } from '@lockstep/contract/errors';
import { expect, test } from 'vitest';
import { revokeInOtherMounts } from './revoke-in-other-mounts.ts';

test('skips a mount that fails or whose facts exceed the remaining 256 KiB, and asks those after it', async () => {
  const kibibytes = { first: 200, failing: undefined, large: 57, last: 56 };
  const delegation = {
    listPeers: () => Object.keys(kibibytes),
    send: async (mount, { operation }) => {
      if (operation === 'read') return { data: { hasIssuers: true }, facts: [] };
      if (kibibytes[mount] === undefined) throw new LockstepError('failed-precondition', 'the mount is damaged');
      return { data: {}, facts: [{ mount, factVersion: 1, fact: new Uint8Array(kibibytes[mount] * 1024) }] };
    },
  };
  const facts = await revokeInOtherMounts({ delegation }, ['AA==']);
  expect(facts.map(({ mount }) => mount)).toEqual(['first', 'last']);
});
