import { LogIndex, TimeMs } from '@lockstep/contract/ids';
import { internalMountId } from '@lockstep/storage/mounts';
import { getJobRunTime, setJobRunTime } from '@lockstep/storage/schedule-index';
import { expect, test } from 'vitest';
import { createEmptyStateWriter } from './empty-state.fixture.ts';
import { applyTransaction } from './apply-transaction.ts';
import { runUntil } from './work.ts';
import { applyTimeFact, listTimeGaps, sumTimeGaps } from './cluster-time.ts';

const minute = 60_000;
const hour = 3_600_000;
const year = 365 * 86_400_000;

class Timeline {
  readonly writer = createEmptyStateWriter(1);
  readonly state = this.writer.mount(internalMountId);
  timeMs = Date.UTC(2026, 0, 1);
  timeOffsetMs = 0;

  constructor() {
    this.checkpointAfter(0);
  }

  get gapMs(): number {
    return sumTimeGaps(listTimeGaps(this.state, this.timeMs));
  }

  checkpointAfter(ms: number): void {
    this.timeMs += ms;
    applyTimeFact(this.writer, { type: 'timeCheckpointed' }, this);
  }

  run(hours: number): void {
    for (let count = 0; count < hours * 6; count++) this.checkpointAfter(10 * minute);
  }

  rewind(byMs: number): void {
    applyTimeFact(this.writer, { type: 'timeRewound', byMs }, this);
    this.timeMs -= byMs;
    this.timeOffsetMs += byMs;
  }
}

test('sees a gap before the leader has recorded it', () => {
  const timeline = new Timeline();
  timeline.timeMs += year;
  expect(timeline.gapMs).toBe(year);
});

test('counts each gap as elapsed after 72 hours of running, to which other gaps do not contribute', () => {
  const timeline = new Timeline();
  timeline.checkpointAfter(year);
  timeline.run(71);
  timeline.checkpointAfter(100 * hour);
  expect(timeline.gapMs).toBe(year + 100 * hour);
  timeline.run(1);
  expect(timeline.gapMs).toBe(100 * hour);
  timeline.run(71);
  expect(timeline.gapMs).toBe(0);
});

test('merges gaps beyond the limit without losing any', () => {
  const timeline = new Timeline();
  for (let count = 0; count < 100; count++) timeline.checkpointAfter(hour);
  expect(listTimeGaps(timeline.state, timeline.timeMs)).toHaveLength(64);
  expect(timeline.gapMs).toBe(100 * hour);
});

test('a rewind removes its length from the gaps, and keeps the remaining duration of a timer', () => {
  const timeline = new Timeline();
  const job = { mount: 'a', key: 'b' };
  timeline.checkpointAfter(year + hour);
  setJobRunTime(timeline.state, job, timeline.timeMs + minute);
  timeline.rewind(year);
  expect(timeline.gapMs).toBe(hour);
  expect(getJobRunTime(timeline.state, job)).toBe(timeline.timeMs + minute);
});

test('rejects a transaction that was decided before a rewind', () => {
  const timeline = new Timeline();
  timeline.rewind(minute);
  const { writer, timeMs, timeOffsetMs } = timeline;
  const context = { index: LogIndex(1), timeMs: TimeMs(timeMs), timeOffsetMs, restoredIndex: 0 };
  const apply = (decidedMs: number): unknown =>
    runUntil(
      applyTransaction(
        writer,
        { expects: [], facts: [], idempotency: undefined, restoredIndex: 0, decidedMs },
        context,
        () => undefined,
      ),
      () => false,
    ).value;
  expect([apply(timeMs + minute), apply(timeMs)]).toMatchObject([{ kind: 'conflict' }, { kind: 'applied' }]);
});
