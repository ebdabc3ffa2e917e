import { LockstepError } from '@lockstep/contract/errors';
import { NodeId } from '@lockstep/contract/ids';
import type { SnapshotPullHandlers } from '@lockstep/core/peers/snapshot-transfer';
import type { Membership } from '@lockstep/core/raft/types';
import { expect, test } from 'vitest';
import { replicateRestoreFile } from './replicate-restore-file.ts';

const id = 'ab'.repeat(32);
const voters = (...nodes: number[]): Membership => ({
  voters: nodes.map(NodeId),
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
});

/** Starts replication from node 1 over a fake network in which the test controls the peers' responses. */
function startReplication(membership: Membership) {
  const requests = new Map<number, SnapshotPullHandlers>();
  const names: string[] = [];
  const timers: (() => void)[] = [];
  const cancelled: number[] = [];
  const controller = new AbortController();
  let current = membership;
  const done = replicateRestoreFile({
    id,
    self: NodeId(1),
    membership: () => current,
    pull: (from, name, _offset, handlers) => {
      names.push(name);
      requests.set(from, handlers);
      return { cancel: () => void cancelled.push(from) };
    },
    setTimer: (_ms, run) => {
      timers.push(run);
      return () => void timers.splice(timers.indexOf(run), 1);
    },
    signal: controller.signal,
  });
  let result: boolean | undefined;
  void done.then((isReplicated) => (result = isReplicated));
  return {
    done,
    asked: requests,
    names,
    timers,
    cancelled,
    gone: controller,
    result: async () => {
      await new Promise((resolve) => setImmediate(resolve));
      return result;
    },
    holds: (node: number) => requests.get(node)?.onChunk(Uint8Array.of(1), 0, 1, () => requests.get(node)?.onEnd()),
    fails: (node: number) => requests.get(node)?.onEnd(new LockstepError('unavailable', 'the stream broke')),
    change: (next: Membership) => (current = next),
  };
}

test('waits without a quorum, and cancels its requests when aborted', async () => {
  const { holds, result, gone: controller, done, cancelled } = startReplication(voters(1, 2, 3, 4, 5));
  holds(2);
  expect(await result()).toBeUndefined();
  controller.abort();
  expect(await done).toBe(false);
  expect(cancelled.length).toBeGreaterThan(0);
});

test('sends no requests if already aborted', async () => {
  const controller = new AbortController();
  controller.abort();
  const pull = (): never => expect.unreachable();
  const options = {
    id,
    self: NodeId(1),
    membership: () => voters(1, 2),
    pull,
    setTimer: pull,
    signal: controller.signal,
  };
  expect(await replicateRestoreFile(options)).toBe(false);
});

test('requests a receipt from each voter and succeeds with a majority, counting the leader', async () => {
  const { holds, done, names, asked: requests } = startReplication(voters(1, 2, 3));
  expect([[...requests.keys()], new Set(names)]).toEqual([[2, 3], new Set([`held/${id}`])]);
  holds(3);
  expect(await done).toBe(true);
});

test('succeeds immediately in a single-node cluster', async () => {
  expect(await startReplication(voters(1)).done).toBe(true);
});

test('retries a peer whose stream failed', async () => {
  const { fails, holds, timers, result, done, names } = startReplication(voters(1, 2, 3));
  fails(2);
  fails(3);
  expect([await result(), timers.length, names.length]).toEqual([undefined, 2, 2]);
  for (const run of timers.splice(0)) run();
  expect(names).toHaveLength(4);
  holds(2);
  expect(await done).toBe(true);
});

test('requires a majority of both halves of a joint configuration', async () => {
  const joint = { ...voters(1, 2, 3), votersOutgoing: [1, 4, 5].map(NodeId) };
  const { holds, asked: requests, result, done, gone: controller } = startReplication(joint);
  expect([...requests.keys()]).toEqual([2, 3, 4, 5]);
  holds(2);
  expect(await result()).toBeUndefined();
  holds(4);
  expect(await done).toBe(true);
  controller.abort();
});
