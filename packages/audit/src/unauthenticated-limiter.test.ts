import { beforeEach, describe, expect, it } from 'vitest';
import {
  UnauthenticatedAuditLimiter,
  unauthenticatedAuditLineBurstMax,
  unauthenticatedAuditLinesPerSecond,
  droppedAuditLineSummaryIntervalMs,
  clientAddressesPerAuditSummaryMax,
} from './unauthenticated-limiter.ts';

let nowMs: number;
let timers: { readonly atMs: number; readonly run: () => void }[];
let summaries: { readonly refused: number; readonly by_remote_address: { readonly [address: string]: number } }[];
let isBroken: boolean;
let limiter: UnauthenticatedAuditLimiter;
beforeEach(() => {
  nowMs = 0;
  timers = [];
  summaries = [];
  isBroken = false;
  limiter = new UnauthenticatedAuditLimiter({
    nowMs: () => nowMs,
    after: (ms, run) => {
      const timer = { atMs: nowMs + ms, run };
      timers.push(timer);
      return () => timers.splice(timers.indexOf(timer), 1);
    },
    record: async (members) => {
      if (isBroken) throw new Error('no writer');
      summaries.push(JSON.parse(`{${members}}`).unauthenticated);
    },
  });
});

const countAllowed = (times: number, address = '10.0.0.1'): number =>
  Array.from({ length: times }, () => limiter.tryAcquire(address)).filter(Boolean).length;

describe('auditing of rejected unauthenticated requests', () => {
  it('logs requests individually up to the burst limit and summarizes the rest by address', async () => {
    expect(countAllowed(unauthenticatedAuditLineBurstMax)).toBe(unauthenticatedAuditLineBurstMax);
    expect([countAllowed(3), countAllowed(2, '10.0.0.2')]).toEqual([0, 0]);
    expect(timers.map(({ atMs }) => atMs)).toEqual([droppedAuditLineSummaryIntervalMs]);
    await limiter.flush();
    expect(summaries).toEqual([{ refused: 5, by_remote_address: { '10.0.0.1': 3, '10.0.0.2': 2 } }]);
    expect(timers).toEqual([]);
    await limiter.flush();
    expect(summaries).toHaveLength(1);
  });

  it('refills over time, up to the burst limit', () => {
    countAllowed(unauthenticatedAuditLineBurstMax);
    nowMs += 1000;
    expect(countAllowed(100)).toBe(unauthenticatedAuditLinesPerSecond);
    nowMs += 86_400_000;
    expect(countAllowed(2 * unauthenticatedAuditLineBurstMax)).toBe(unauthenticatedAuditLineBurstMax);
    nowMs -= 5000;
    expect(countAllowed(1)).toBe(0);
  });

  it('groups addresses beyond the limit under "others"', async () => {
    countAllowed(unauthenticatedAuditLineBurstMax);
    for (let i = 0; i < clientAddressesPerAuditSummaryMax + 5; i++) countAllowed(1, `10.0.1.${i}`);
    await limiter.flush();
    expect(summaries[0]?.by_remote_address).toMatchObject({ '10.0.1.0': 1, others: 5 });
    expect(Object.keys(summaries[0]?.by_remote_address ?? {})).toHaveLength(clientAddressesPerAuditSummaryMax + 1);
  });

  it('flushes the summary on close', async () => {
    countAllowed(unauthenticatedAuditLineBurstMax + 1);
    isBroken = true;
    await limiter.close();
    expect(timers).toEqual([]);
    isBroken = false;
    await limiter.close();
    expect(summaries).toEqual([{ refused: 1, by_remote_address: { '10.0.0.1': 1 } }]);
  });

  it('carries counts over if the summary cannot be written', async () => {
    countAllowed(unauthenticatedAuditLineBurstMax + 2);
    isBroken = true;
    await limiter.flush();
    isBroken = false;
    countAllowed(1);
    await limiter.flush();
    expect(summaries).toEqual([{ refused: 3, by_remote_address: { '10.0.0.1': 3 } }]);
  });
});
