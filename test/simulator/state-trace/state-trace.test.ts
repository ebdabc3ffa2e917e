import { expect, test } from 'vitest';
import { simulate } from '../simulate.ts';
import type { StateTraceEvent } from './state-event.ts';

const run = { seed: 12, nodes: 3, seconds: 6 };
const faults = ['partition', 'crash', 'loss', 'duplicates'];
// Disable all faults, to stay within the behavior that the TLA+ specification models.
const faultFree = { without: ['all'], clients: 1 };

function runTraced(options: Parameters<typeof simulate>[0]): {
  readonly events: readonly StateTraceEvent[];
  readonly hash: string;
} {
  const events: StateTraceEvent[] = [];
  const stateTrace = (line: string): void => {
    const { tag, event }: { tag: string; event: StateTraceEvent } = JSON.parse(line);
    expect(tag).toBe('trace');
    events.push(event);
  };
  const { failure, traceHash } = simulate({ ...options, stateTrace });
  expect(failure).toBeUndefined();
  return { events, hash: traceHash };
}

test('tracing does not change the run', () => {
  for (const simplified of [faultFree, {}]) {
    const { hash } = runTraced({ ...run, simplified });
    expect(hash).toBe(simulate({ ...run, simplified }).traceHash);
  }
});

test('every received message matches one earlier send', () => {
  const { events } = runTraced({ ...run, simplified: faultFree });
  const inFlight = new Map<string, number>();
  let received = 0;
  for (const { name, msg } of events) {
    if (msg === undefined) continue;
    const text = JSON.stringify(Object.entries(msg).toSorted(([a], [b]) => a.localeCompare(b)));
    const count = inFlight.get(text) ?? 0;
    if (name.startsWith('Send')) inFlight.set(text, count + 1);
    else {
      expect(count, `${name} ${text}`).toBeGreaterThan(0);
      inFlight.set(text, count - 1);
      received++;
    }
  }
  expect(received).toBeGreaterThan(100);
});

test('leaders have a quorum of votes and commit only entries in their log', () => {
  const { events } = runTraced({ ...run, simplified: { without: faults, clients: 2 } });
  const votes = new Map<string, Set<string>>();
  let leaders = 0;
  let commits = 0;
  for (const { name, nid, state, role, log, conf, msg } of events) {
    const key = `${nid} in ${state.term}`;
    if (name === 'ReceiveRequestVoteResponse' && msg?.reject === false && msg.term === state.term)
      votes.set(key, (votes.get(key) ?? new Set()).add(msg.from));
    if (name === 'BecomeLeader') {
      leaders++;
      expect(role).toBe('StateLeader');
      expect(votes.get(key)?.has(nid), key).toBe(true);
      expect((votes.get(key)?.size ?? 0) * 2).toBeGreaterThan(conf[0].length);
    }
    if (name === 'Commit') {
      commits++;
      expect(role).toBe('StateLeader');
      expect(state.commit).toBeLessThanOrEqual(log);
    }
  }
  expect(leaders).toBeGreaterThan(0);
  expect(commits).toBeGreaterThan(0);
});

test('emits the events after an election with the names and order used by etcd', () => {
  const { events } = runTraced({ ...run, seconds: 1, simplified: faultFree });
  const leader = events.find(({ name }) => name === 'BecomeLeader')?.nid;
  const from = events.findIndex(({ name }) => name === 'BecomeLeader');
  const names = events.slice(from).filter(({ nid }) => nid === leader);
  expect(names.slice(0, 5).map(({ name }) => name)).toEqual([
    'BecomeLeader',
    'Replicate',
    'SendAppendEntriesResponse',
    'SendAppendEntriesRequest',
    'SendAppendEntriesRequest',
  ]);
  expect(names[2]?.msg).toMatchObject({ type: 'MsgAppResp', from: leader, to: leader, index: 1, reject: false });
  expect(names[3]?.msg).toMatchObject({ type: 'MsgApp', entries: 1, index: 0, logTerm: 0, commit: 0 });
});
