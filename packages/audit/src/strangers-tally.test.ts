import { beforeEach, describe, expect, it } from 'vitest';
import { strangerAddressesMax, strangerLinesAtOnceMax, strangerLinesPerSecond, strangerTallyMs } from './limits.ts';
import { StrangersTally } from './strangers-tally.ts';

let nowMs: number;
let timers: { readonly atMs: number; readonly run: () => void }[];
let told: { readonly refused: number; readonly by_remote_address: { readonly [address: string]: number } }[];
let isBroken: boolean;
let tally: StrangersTally;
beforeEach(() => {
  nowMs = 0;
  timers = [];
  told = [];
  isBroken = false;
  tally = new StrangersTally({
    nowMs: () => nowMs,
    after: (ms, run) => {
      const timer = { atMs: nowMs + ms, run };
      timers.push(timer);
      return () => timers.splice(timers.indexOf(timer), 1);
    },
    record: async (members) => {
      if (isBroken) throw new Error('no sink');
      told.push(JSON.parse(`{${members}}`).strangers);
    },
  });
});

const ask = (times: number, address = '10.0.0.1'): number =>
  Array.from({ length: times }, () => tally.hasLine(address)).filter(Boolean).length;

describe('auditing of rejected unauthenticated requests', () => {
  it('logs requests individually up to the burst limit and summarizes the rest by address', async () => {
    expect(ask(strangerLinesAtOnceMax)).toBe(strangerLinesAtOnceMax);
    expect([ask(3), ask(2, '10.0.0.2')]).toEqual([0, 0]);
    expect(timers.map(({ atMs }) => atMs)).toEqual([strangerTallyMs]);
    await tally.tell();
    expect(told).toEqual([{ refused: 5, by_remote_address: { '10.0.0.1': 3, '10.0.0.2': 2 } }]);
    expect(timers).toEqual([]);
    await tally.tell();
    expect(told).toHaveLength(1);
  });

  it('refills over time, up to the burst limit', () => {
    ask(strangerLinesAtOnceMax);
    nowMs += 1000;
    expect(ask(100)).toBe(strangerLinesPerSecond);
    nowMs += 86_400_000;
    expect(ask(2 * strangerLinesAtOnceMax)).toBe(strangerLinesAtOnceMax);
    nowMs -= 5000;
    expect(ask(1)).toBe(0);
  });

  it('groups addresses beyond the limit under "others"', async () => {
    ask(strangerLinesAtOnceMax);
    for (let i = 0; i < strangerAddressesMax + 5; i++) ask(1, `10.0.1.${i}`);
    await tally.tell();
    expect(told[0]?.by_remote_address).toMatchObject({ '10.0.1.0': 1, others: 5 });
    expect(Object.keys(told[0]?.by_remote_address ?? {})).toHaveLength(strangerAddressesMax + 1);
  });

  it('flushes the summary on close', async () => {
    ask(strangerLinesAtOnceMax + 1);
    isBroken = true;
    await tally.close();
    expect(timers).toEqual([]);
    isBroken = false;
    await tally.close();
    expect(told).toEqual([{ refused: 1, by_remote_address: { '10.0.0.1': 1 } }]);
  });

  it('carries counts over if the summary cannot be written', async () => {
    ask(strangerLinesAtOnceMax + 2);
    isBroken = true;
    await tally.tell();
    isBroken = false;
    ask(1);
    await tally.tell();
    expect(told).toEqual([{ refused: 3, by_remote_address: { '10.0.0.1': 3 } }]);
  });
});
