import { NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { type InFlightFrame, MemoryNetwork } from '../peers/memory-peers.fixture.ts';
import type { SnapshotPullHandlers, SnapshotDownloader, SnapshotSource } from '../peers/snapshot-transfer.ts';
import {
  type SnapshotPullOptions,
  startSnapshotPull,
  snapshotPullAttemptsMax,
  snapshotPullIdleTimeoutMs,
  snapshotPullRetryMs,
} from './snapshot-pull.ts';

const n1 = NodeId(1);
const n2 = NodeId(2);
const bytes = Uint8Array.from({ length: 1_000_000 }, (_, at) => at % 251);

/** Virtual timers. `pass` advances time and fires those that are due. */
class Timers {
  #nowMs = 0;
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();

  readonly setTimer = (ms: number, run: () => void): (() => void) => {
    const timer = { atMs: this.#nowMs + ms, run };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  };

  pass(ms: number): void {
    this.#nowMs += ms;
    for (const timer of this.#timers) {
      if (timer.atMs > this.#nowMs) continue;
      this.#timers.delete(timer);
      timer.run();
    }
  }

  get count(): number {
    return this.#timers.size;
  }
}

/** In-memory store for received chunks that can simulate write failures. */
class Store {
  readonly parts: Uint8Array[] = [];
  isBroken = false;

  readonly machine: SnapshotPullOptions['machine'] = {
    receivedBytes: () => this.bytes.length,
    receiveSnapshot: ({ offset, data }, done) => {
      expect(offset).toBe(this.bytes.length);
      if (this.isBroken) {
        done(false);
        return;
      }
      this.parts.push(data);
      done(true);
    },
  };

  get bytes(): Buffer {
    return Buffer.concat(this.parts);
  }
}

/** Starts a download by node 1 from node 2. The test controls frame delivery. */
function startFollower(source: SnapshotSource['read']): {
  readonly timers: Timers;
  readonly store: Store;
  readonly outcomes: boolean[];
  readonly sent: InFlightFrame[];
  readonly net: MemoryNetwork;
  readonly arriveAll: () => void;
  readonly cancel: () => void;
} {
  const sent: InFlightFrame[] = [];
  const net = new MemoryNetwork((delivery) => sent.push(delivery));
  const events = { onMessages: () => undefined, onDisconnected: () => undefined };
  const { pullSnapshot, peers } = net.join(n1, events, { read: (_id, _offset, _max, done) => done(undefined) });
  peers.setPeers([{ node: n2, address: '' }]);
  net.join(n2, events, { read: source });
  const timers = new Timers();
  const store = new Store();
  const outcomes: boolean[] = [];
  const options = { pull: pullSnapshot, machine: store.machine, setTimer: timers.setTimer };
  const { cancel } = startSnapshotPull(options, { from: n2, id: 's1' }, (ok) => outcomes.push(ok));
  const arriveAll = (): void => {
    for (let next = sent.shift(); next !== undefined; next = sent.shift()) next.arrive();
  };
  return { timers, store, outcomes, sent, net, arriveAll, cancel };
}

const readSnapshot: SnapshotSource['read'] = (_id, offset, max, done) =>
  done({ data: bytes.subarray(offset, offset + max), total: bytes.length });

describe('a snapshot pull', () => {
  test('fails after the maximum attempts and leaves no timer', () => {
    let reads = 0;
    const { timers, outcomes, arriveAll, store } = startFollower((_id, _offset, _max, done) => {
      reads++;
      done(undefined);
    });
    for (let attempt = 0; attempt < snapshotPullAttemptsMax; attempt++) {
      expect(outcomes).toEqual([]);
      arriveAll();
      timers.pass(snapshotPullRetryMs);
    }
    expect(outcomes).toEqual([false]);
    expect([reads, timers.count, store.parts]).toEqual([snapshotPullAttemptsMax, 0, []]);
  });

  test('retries after an idle timeout, up to the maximum attempts', () => {
    const { timers, outcomes, sent } = startFollower(readSnapshot);
    for (let attempt = 0; attempt < snapshotPullAttemptsMax; attempt++) {
      expect(outcomes).toEqual([]);
      timers.pass(snapshotPullIdleTimeoutMs - 1);
      expect(sent).toHaveLength(attempt + 1);
      timers.pass(1);
      timers.pass(snapshotPullRetryMs);
    }
    expect(outcomes).toEqual([false]);
    expect(timers.count).toBe(0);
  });

  test('fails immediately if a chunk cannot be stored', () => {
    const { store, outcomes, arriveAll, timers } = startFollower(readSnapshot);
    store.isBroken = true;
    arriveAll();
    expect(outcomes).toEqual([false]);
    expect(timers.count).toBe(0);
  });

  test('delivers all bytes in order and completes once', () => {
    const { store, outcomes, arriveAll, timers } = startFollower(readSnapshot);
    arriveAll();
    expect(store.bytes.equals(bytes)).toBe(true);
    expect(outcomes).toEqual([true]);
    expect(timers.count).toBe(0);
  });

  // A gRPC stream reports its end even while it is paused.
  test.each([
    { error: undefined, isStored: true, outcomes: [true], offsets: [0] },
    { error: undefined, isStored: false, outcomes: [false], offsets: [0] },
    { error: new Error('disconnected'), isStored: true, outcomes: [], offsets: [0, bytes.length] },
  ])('waits for a chunk to be stored before it handles the end of the stream: %#', (row) => {
    const timers = new Timers();
    const offsets: number[] = [];
    const outcomes: boolean[] = [];
    let handlers: SnapshotPullHandlers | undefined;
    let finishStoring: ((ok: boolean) => void) | undefined;
    let storedBytes = 0;
    const options: SnapshotPullOptions = {
      pull: (_from, _id, offset, given) => {
        offsets.push(offset);
        handlers = given;
        return { cancel: () => undefined };
      },
      machine: { receivedBytes: () => storedBytes, receiveSnapshot: (_chunk, done) => (finishStoring = done) },
      setTimer: timers.setTimer,
    };
    startSnapshotPull(options, { from: n2, id: 's1' }, (ok) => outcomes.push(ok));
    handlers!.onChunk(bytes, 0, bytes.length, () => undefined);
    handlers!.onEnd(row.error);
    timers.pass(snapshotPullRetryMs);
    expect([outcomes, offsets]).toEqual([[], [0]]);
    storedBytes = bytes.length;
    finishStoring!(row.isStored);
    timers.pass(snapshotPullRetryMs);
    expect([outcomes, offsets]).toEqual([row.outcomes, row.offsets]);
  });

  test('resumes after any number of disconnects while it makes progress', () => {
    const { store, outcomes, sent, net, arriveAll, timers } = startFollower(readSnapshot);
    for (let breaks = 0; store.bytes.length < bytes.length; breaks++) {
      // Deliver the request and one chunk, then disconnect while the next request is in flight.
      sent.shift()?.arrive();
      sent.shift()?.arrive();
      expect(store.parts).toHaveLength(breaks + 1);
      net.disconnect(n1, n2);
      sent.length = 0;
      timers.pass(snapshotPullRetryMs);
    }
    arriveAll();
    expect(store.bytes.equals(bytes)).toBe(true);
    expect(outcomes).toEqual([true]);
  });

  test('recovers from lost chunks after the idle timeout', () => {
    const { store, outcomes, sent, timers } = startFollower(readSnapshot);
    let deliveries = 0;
    while (outcomes.length === 0) {
      const next = sent.shift();
      if (next === undefined) {
        timers.pass(snapshotPullIdleTimeoutMs);
        timers.pass(snapshotPullRetryMs);
      } else if (++deliveries % 3 !== 0) next.arrive();
    }
    expect(outcomes).toEqual([true]);
    expect(store.bytes.equals(bytes)).toBe(true);
  });

  test('runs no callback and leaves no timer after cancellation', () => {
    const { store, outcomes, sent, arriveAll, timers, cancel } = startFollower(readSnapshot);
    sent.shift()?.arrive();
    sent.shift()?.arrive();
    cancel();
    arriveAll();
    timers.pass(100 * snapshotPullIdleTimeoutMs);
    expect([store.parts.length, outcomes.length, timers.count]).toEqual([1, 0, 0]);
  });

  test('ignores abandoned attempts and handles synchronous failure', () => {
    const handlers: SnapshotPullHandlers[] = [];
    const cancelled: number[] = [];
    const pull: SnapshotDownloader = (_from, _id, _offset, callbacks) => {
      const attempt = handlers.push(callbacks);
      if (attempt === 2) callbacks.onEnd(new Error('refused at once'));
      return { cancel: () => void cancelled.push(attempt) };
    };
    const timers = new Timers();
    const store = new Store();
    const outcomes: boolean[] = [];
    const options = { pull, machine: store.machine, setTimer: timers.setTimer };
    startSnapshotPull(options, { from: n2, id: 's1' }, (ok) => outcomes.push(ok));
    timers.pass(snapshotPullIdleTimeoutMs);
    timers.pass(snapshotPullRetryMs);
    timers.pass(snapshotPullRetryMs);
    expect(handlers).toHaveLength(3);
    expect(cancelled).toEqual([1, 2]);
    handlers[0]?.onChunk(Uint8Array.of(1), 0, 2, () => expect.unreachable());
    handlers[0]?.onEnd();
    expect([store.parts, outcomes]).toEqual([[], []]);
    handlers[2]?.onChunk(Uint8Array.of(1), 0, 1, () => handlers[2]?.onEnd());
    expect(outcomes).toEqual([true]);
  });
});
