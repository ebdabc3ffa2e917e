import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { decodeLogMeta, encodeLogMeta } from './log-records.ts';
import { createSnapshotMeta, membershipWithLearner } from './log-samples.fixture.ts';

test('stores the member list under the key "roster", as released builds do', () => {
  const meta = {
    identity: { clusterId: 'cluster', node: NodeId(1), incarnation: 7 },
    snapshot: createSnapshotMeta(7, 1, membershipWithLearner),
    chain: 0,
    membership: membershipWithLearner,
    appliedMembershipIndex: LogIndex(7),
  };
  const encoded = encodeLogMeta(meta);
  const membership = { roster: expect.any(String) };
  expect(JSON.parse(Buffer.from(encoded).toString('utf8', 5))).toMatchObject({ membership, snapshot: { membership } });
  expect(decodeLogMeta(encoded)).toEqual(meta);
});
