import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { type LeaderRequestOutcome, LeaderClient } from './leader-client.ts';
import type { PeerMessage } from '../peers/peers.ts';
import { TestCluster } from '../raft/test-cluster.fixture.ts';
import { defaultRaftTimings } from '../clocks/timings.ts';

const self = NodeId(1);
const other = NodeId(2);

/** Creates a client on a follower whose leader, node 2, never responds. */
function createClient(): {
  readonly calls: LeaderClient;
  readonly sent: PeerMessage[];
  readonly clock: { ms: number };
} {
  const cluster = new TestCluster([1, 2, 3]);
  cluster.elect(2);
  const clock = { ms: 0 };
  const sent: PeerMessage[] = [];
  const calls = new LeaderClient(
    {
      id: self,
      core: cluster.raft(1),
      clock: { nowMs: () => clock.ms, wallMs: () => 0, setTimer: () => () => undefined },
      timings: defaultRaftTimings,
      handle: () => expect.unreachable(),
      send: (_to, message) => sent.push(message),
      wake: () => undefined,
    },
    1,
  );
  return { calls, sent, clock };
}

function requestChange(
  calls: LeaderClient,
  steps: readonly { readonly kind: 'remove' | 'add-voter'; readonly node: NodeId }[],
): LeaderRequestOutcome[] {
  const outcomes: LeaderRequestOutcome[] = [];
  const change = { transition: 'auto', steps, context: new Uint8Array(0) } as const;
  const request = { kind: 'change', change, ifMembershipIndex: 0, votersMin: 1 } as const;
  calls.request(request, (outcome) => outcomes.push(outcome));
  return outcomes;
}

test('completes a self-removal request when the node learns of its removal', () => {
  const { calls, sent } = createClient();
  const outcomes = requestChange(calls, [{ kind: 'remove', node: self }]);
  calls.drain();
  expect(sent).toMatchObject([{ kind: 'leader-request' }]);
  calls.removed(7);
  expect(outcomes).toEqual([{ kind: 'changed', index: 7 }]);
});

test('reports an unknown outcome if the self-removal has additional steps', () => {
  const { calls, clock } = createClient();
  const outcomes = requestChange(calls, [
    { kind: 'remove', node: self },
    { kind: 'add-voter', node: other },
  ]);
  calls.drain();
  calls.removed(7);
  expect(outcomes).toEqual([]);
  clock.ms = defaultRaftTimings.forwardTimeoutMs;
  calls.expire();
  expect(outcomes).toEqual([{ kind: 'unknown' }]);
});

test.each([true, false])('accepts a TLS-only response only to such a request (%s)', (isTlsOnly) => {
  const { calls } = createClient();
  const outcomes: LeaderRequestOutcome[] = [];
  const data = new Uint8Array(1);
  calls.requestMember({ to: other, data, timeoutMs: 1, isTlsOnly }, (outcome) => outcomes.push(outcome));
  calls.handleResponse(other, 1, { kind: 'tls-only', data });
  expect(outcomes).toEqual(isTlsOnly ? [{ kind: 'tls-only', data }] : []);
});
