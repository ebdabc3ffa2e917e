import { expect, test } from 'vitest';
import {
  busyShareMax,
  newcomersMax,
  newcomersWhenBusyMax,
  newcomersWindowMs,
  welcomeMs,
  welcomeNetworksMax,
} from './limits.ts';
import { Newcomers } from './newcomers.ts';

test('lowers the per-network limit while the node is busy', () => {
  let nowMs = newcomersWindowMs;
  let busyShare = busyShareMax + 0.01;
  const newcomers = new Newcomers({ nowMs: () => nowMs, busyShare: () => busyShare });
  const entered = (network: string): number =>
    Array.from({ length: newcomersMax + 5 }, () => newcomers.mayEnter(network)).filter(Boolean).length;
  expect([entered('a'), entered('b')]).toEqual([newcomersWhenBusyMax, newcomersWhenBusyMax]);
  nowMs += newcomersWindowMs;
  expect(entered('a')).toBe(newcomersWhenBusyMax);
  nowMs += newcomersWindowMs;
  busyShare = busyShareMax;
  expect(entered('a')).toBe(newcomersMax);
});

test('exempts a bounded number of recently authenticated networks', () => {
  let nowMs = newcomersWindowMs;
  const newcomers = new Newcomers({ nowMs: () => nowMs, busyShare: () => 1 });
  const entered = (network: string): number =>
    Array.from({ length: newcomersMax + 5 }, () => newcomers.mayEnter(network)).filter(Boolean).length;
  newcomers.welcome('office');
  expect([entered('office'), entered('elsewhere')]).toEqual([newcomersMax + 5, newcomersWhenBusyMax]);
  nowMs += welcomeMs;
  expect(entered('office')).toBe(newcomersWhenBusyMax);
  newcomers.welcome('office');
  for (let n = 0; n < welcomeNetworksMax; n++) newcomers.welcome(`network ${n}`);
  expect(entered('office')).toBe(0);
});
