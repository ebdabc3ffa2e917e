import { expect, test } from 'vitest';
import { EventScheduler } from './event-scheduler.ts';
import { SimulatedDisk } from './simulated-disk.ts';

function disk(): { readonly disk: SimulatedDisk; readonly done: string[]; readonly pass: (ms: number) => string[] } {
  const scheduler = new EventScheduler();
  const done: string[] = [];
  const pass = (ms: number): string[] => {
    const untilMs = scheduler.nowMs + ms;
    while (scheduler.step(untilMs));
    return done;
  };
  return { disk: new SimulatedDisk(scheduler), done, pass };
}

test('holds operations while stalled and completes them in order on resume', () => {
  const { disk: device, done, pass } = disk();
  device.schedule(10, () => done.push('slow'));
  device.schedule(5, () => done.push('quick'));
  device.stall();
  device.schedule(1, () => done.push('late'));
  expect(pass(1e6)).toEqual([]);
  device.resume();
  expect(pass(10)).toEqual(['slow', 'quick', 'late']);
});

test('multiplies latency while slow and completes promptly once healed', () => {
  const { disk: device, done, pass } = disk();
  device.latencyFactor = 1000;
  device.schedule(10, () => done.push('slow'));
  expect(pass(9_000)).toEqual([]);
  device.heal();
  expect(pass(1)).toEqual(['slow']);
});

test('never completes canceled operations', () => {
  const { disk: device, done, pass } = disk();
  device.schedule(1, () => done.push('gone'));
  device.cancelAll();
  expect(pass(100)).toEqual([]);
});
