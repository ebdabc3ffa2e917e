import { expect, test } from 'vitest';
import { Agenda } from './agenda.ts';
import { SimulatedDisk } from './simulated-disk.ts';

function disk(): { readonly disk: SimulatedDisk; readonly done: string[]; readonly pass: (ms: number) => string[] } {
  const agenda = new Agenda();
  const done: string[] = [];
  const pass = (ms: number): string[] => {
    const untilMs = agenda.nowMs + ms;
    while (agenda.step(untilMs));
    return done;
  };
  return { disk: new SimulatedDisk(agenda), done, pass };
}

test('holds operations while stalled and completes them in order on resume', () => {
  const { disk: one, done, pass } = disk();
  one.work(10, () => done.push('slow'));
  one.work(5, () => done.push('quick'));
  one.stall();
  one.work(1, () => done.push('late'));
  expect(pass(1e6)).toEqual([]);
  one.goOn();
  expect(pass(10)).toEqual(['slow', 'quick', 'late']);
});

test('multiplies latency while slow and completes promptly once healed', () => {
  const { disk: one, done, pass } = disk();
  one.slowness = 1000;
  one.work(10, () => done.push('slow'));
  expect(pass(9_000)).toEqual([]);
  one.heal();
  expect(pass(1)).toEqual(['slow']);
});

test('never completes canceled operations', () => {
  const { disk: one, done, pass } = disk();
  one.work(1, () => done.push('gone'));
  one.forget();
  expect(pass(100)).toEqual([]);
});
