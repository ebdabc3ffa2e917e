import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { StatusReportExchange, type MemberStatusReport } from './member-reports.ts';
import type { PeerMessage } from '../peers/peers.ts';

const self = NodeId(1);
const other = NodeId(2);
const own: MemberStatusReport = {
  term: 1,
  lastIndex: LogIndex(0),
  floor: LogIndex(0),
  disk: 'ok',
  freeBytes: 0,
  stopBytes: 0,
  problems: [],
  build: { supportedVersion: 2, program: 'test' },
  checkpoint: undefined,
};

function reports(
  needed = (): number => 0,
  log: (event: string) => void = () => undefined,
): { readonly reports: StatusReportExchange; readonly sent: PeerMessage[] } {
  const sent: PeerMessage[] = [];
  const members = { voters: [self, other], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const tracker = new StatusReportExchange({
    id: self,
    clock: { nowMs: () => 0, wallMs: () => 0, setTimer: () => () => undefined },
    membership: () => members,
    contacts: [],
    send: (_to, message) => sent.push(message),
    own: () => own,
    run: 7,
    memory: undefined,
    needed,
    log,
    onRolledBack: () => undefined,
  });
  return { reports: tracker, sent };
}

const reportAt = (index: number): MemberStatusReport => ({
  ...own,
  lastIndex: LogIndex(index),
  floor: LogIndex(index),
});

test('ignores late and duplicate reports', () => {
  const { reports: tracker, sent } = reports();
  tracker.handleReport(other, { ...reportAt(5), run: 100, sequence: 1 });
  tracker.handleReport(other, { ...reportAt(9), run: 100, sequence: 3 });
  tracker.handleReport(other, { ...reportAt(5), run: 100, sequence: 2 });
  tracker.handleReport(other, { ...reportAt(5), run: 100, sequence: 3 });
  expect(tracker.isTrusted(other)).toBe(true);
  expect(sent).toEqual([]);
});

test('notifies a rolled-back node on every report, and trusts it again once its log is complete', () => {
  const { reports: tracker, sent } = reports();
  tracker.handleReport(other, { ...reportAt(9), run: 100, sequence: 1 });
  for (const sequence of [1, 2, 3]) tracker.handleReport(other, { ...reportAt(5), run: 200, sequence });
  expect(tracker.isTrusted(other)).toBe(false);
  expect(sent).toHaveLength(3);
  tracker.handleReport(other, { ...reportAt(9), run: 300, sequence: 1 });
  expect(tracker.isTrusted(other)).toBe(true);
});

test('detects a rollback when a node restarts with a shorter log', () => {
  const { reports: tracker, sent } = reports();
  tracker.handleReport(other, { ...reportAt(9), run: 100, sequence: 1 });
  tracker.handleReport(other, { ...reportAt(5), run: 200, sequence: 1 });
  expect(tracker.isTrusted(other)).toBe(false);
  expect(sent).toMatchObject([{ kind: 'rolled-back', floor: 9 }]);
});

test('distrusts and notifies an outdated member until it is upgraded', () => {
  let needed = 2;
  const { reports: tracker, sent } = reports(() => needed);
  const sendReport = (run: number, supportedVersion: number): void =>
    tracker.handleReport(other, { ...own, run, sequence: 1, build: { supportedVersion, program: '' } });
  sendReport(1, 2);
  expect(tracker.isTrusted(other)).toBe(true);
  needed = 3;
  sendReport(2, 2);
  expect(tracker.isTrusted(other)).toBe(false);
  expect(sent).toEqual([{ kind: 'outdated', from: self, needed: 3 }]);
  sendReport(3, 3);
  expect(tracker.isTrusted(other)).toBe(true);
});

test('only logs an outdated notice, because it is unauthenticated', () => {
  const logged: string[] = [];
  const { reports: tracker } = reports(
    () => 0,
    (event) => logged.push(event),
  );
  tracker.handleOutdated(other, 2);
  tracker.handleOutdated(other, 3);
  tracker.handleOutdated(other, 3);
  expect(logged).toEqual(['outdated-build']);
});
