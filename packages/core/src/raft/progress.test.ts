import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { ReplicationProgress } from './progress.ts';

/** Creates a peer in the given state with a match index of 5. */
function peerAt5(state: 'probe' | 'replicate' | 'snapshot'): ReplicationProgress {
  const peer = new ReplicationProgress({
    node: NodeId(2),
    next: LogIndex(6),
    isLearner: false,
    max: { messages: 2, bytes: 1000 },
  });
  peer.acknowledge(LogIndex(5));
  if (state === 'replicate') peer.becomeReplicate();
  if (state === 'snapshot') peer.becomeSnapshot(LogIndex(10));
  return peer;
}

describe('a rejection', () => {
  test('of an already acknowledged index is stale', () => {
    const peer = peerAt5('replicate');
    peer.sentAppend(3, 1);
    expect(peer.reject(LogIndex(5), LogIndex(2))).toBe(false);
    expect(peer).toMatchObject({ state: 'replicate', next: 9 });
  });

  test('moves a replicating peer to probe at match + 1 and clears its inflights', () => {
    const peer = peerAt5('replicate');
    peer.sentAppend(3, 1);
    expect(peer.reject(LogIndex(8), LogIndex(7))).toBe(true);
    expect(peer).toMatchObject({ state: 'probe', next: 6 });
    expect(peer.inflights.count).toBe(0);
  });

  test('that does not match the pending probe is stale', () => {
    const peer = peerAt5('probe');
    expect(peer.reject(LogIndex(4), LogIndex(1))).toBe(false);
    expect(peer.reject(LogIndex(9), LogIndex(1))).toBe(false);
    expect(peer.next).toBe(6);
  });

  test('follows the hint, but never below the match index', () => {
    const peer = new ReplicationProgress({
      node: NodeId(2),
      next: LogIndex(20),
      isLearner: false,
      max: { messages: 2, bytes: 1000 },
    });
    peer.sentAppend(1, 1);
    expect(peer.isPaused).toBe(true);
    expect(peer.reject(LogIndex(19), LogIndex(9))).toBe(true);
    expect(peer).toMatchObject({ next: 10, isPaused: false });
    peer.acknowledge(LogIndex(7));
    expect(peer.reject(LogIndex(9), LogIndex(2))).toBe(true);
    expect(peer.next).toBe(8);
  });

  test('with a hint beyond the probe still decrements the next index', () => {
    const peer = new ReplicationProgress({
      node: NodeId(2),
      next: LogIndex(20),
      isLearner: false,
      max: { messages: 2, bytes: 1000 },
    });
    expect(peer.reject(LogIndex(19), LogIndex(40))).toBe(true);
    expect(peer.next).toBe(19);
  });

  test('during a snapshot transfer is stale', () => {
    const peer = peerAt5('snapshot');
    expect(peer.reject(LogIndex(10), LogIndex(1))).toBe(false);
    expect(peer).toMatchObject({ state: 'snapshot', next: 11 });
  });
});

describe('sending', () => {
  test('the probe state allows one non-empty append at a time', () => {
    const peer = peerAt5('probe');
    peer.sentAppend(0, 0);
    expect(peer.isPaused).toBe(false);
    peer.sentAppend(2, 1);
    expect(peer).toMatchObject({ isPaused: true, next: 6 });
    peer.resumeFlow();
    expect(peer.isPaused).toBe(false);
  });

  test('the replicate state pipelines appends until the window is full', () => {
    const peer = peerAt5('replicate');
    peer.sentAppend(2, 1);
    expect(peer).toMatchObject({ isPaused: false, next: 8 });
    peer.sentAppend(1, 1);
    expect(peer).toMatchObject({ isPaused: true, next: 9 });
    peer.acknowledge(LogIndex(7));
    peer.inflights.freeUpTo(LogIndex(7));
    expect(peer.isPaused).toBe(false);
  });

  test('a full window allows one empty append per heartbeat reply', () => {
    const peer = peerAt5('replicate');
    peer.sentAppend(1, 1);
    peer.sentAppend(1, 1);
    peer.resumeFlow();
    expect(peer.isPaused).toBe(false);
    peer.sentAppend(0, 0);
    expect(peer).toMatchObject({ isPaused: true, next: 8 });
  });

  test('the snapshot state pauses all appends', () => {
    const peer = peerAt5('snapshot');
    peer.resumeFlow();
    expect(peer.isPaused).toBe(true);
  });
});

describe('a snapshot', () => {
  test('failure leaves the peer paused in the probe state at match + 1', () => {
    const peer = peerAt5('snapshot');
    peer.snapshotFailed();
    expect(peer).toMatchObject({ state: 'probe', next: 6, isPaused: true });
  });

  test('that may have been installed is followed by a probe after its index', () => {
    const peer = peerAt5('snapshot');
    peer.becomeProbe();
    expect(peer).toMatchObject({ state: 'probe', next: 11, isPaused: false });
  });
});

describe('the commit index', () => {
  test('is sent only if it can advance the peer’s commit index', () => {
    const peer = peerAt5('replicate');
    expect(peer.canRaiseCommit(LogIndex(3))).toBe(true);
    peer.sentCommit(LogIndex(3));
    expect(peer.canRaiseCommit(LogIndex(3))).toBe(false);
    expect(peer.canRaiseCommit(LogIndex(4))).toBe(true);
    peer.sentCommit(LogIndex(5));
    expect(peer.canRaiseCommit(LogIndex(6))).toBe(false);
  });
});
