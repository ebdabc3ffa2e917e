import { expect, test } from 'vitest';
import {
  busyUtilizationThreshold,
  handshakesPerWindowMax,
  handshakesWhenBusyMax,
  handshakeWindowMs,
  handshakeExemptionMs,
  exemptNetworksMax,
} from './limits.ts';
import { HandshakeLimiter } from './handshake-limiter.ts';

test('lowers the per-network limit while the node is busy', () => {
  let nowMs = handshakeWindowMs;
  let utilization = busyUtilizationThreshold + 0.01;
  const limiter = new HandshakeLimiter({ nowMs: () => nowMs, utilization: () => utilization });
  const countAdmitted = (network: string): number =>
    Array.from({ length: handshakesPerWindowMax + 5 }, () => limiter.tryAdmit(network)).filter(Boolean).length;
  expect([countAdmitted('a'), countAdmitted('b')]).toEqual([handshakesWhenBusyMax, handshakesWhenBusyMax]);
  nowMs += handshakeWindowMs;
  expect(countAdmitted('a')).toBe(handshakesWhenBusyMax);
  nowMs += handshakeWindowMs;
  utilization = busyUtilizationThreshold;
  expect(countAdmitted('a')).toBe(handshakesPerWindowMax);
});

test('exempts a bounded number of recently authenticated networks', () => {
  let nowMs = handshakeWindowMs;
  const limiter = new HandshakeLimiter({ nowMs: () => nowMs, utilization: () => 1 });
  const countAdmitted = (network: string): number =>
    Array.from({ length: handshakesPerWindowMax + 5 }, () => limiter.tryAdmit(network)).filter(Boolean).length;
  limiter.exempt('office');
  expect([countAdmitted('office'), countAdmitted('elsewhere')]).toEqual([
    handshakesPerWindowMax + 5,
    handshakesWhenBusyMax,
  ]);
  nowMs += handshakeExemptionMs;
  expect(countAdmitted('office')).toBe(handshakesWhenBusyMax);
  limiter.exempt('office');
  for (let n = 0; n < exemptNetworksMax; n++) limiter.exempt(`network ${n}`);
  expect(countAdmitted('office')).toBe(0);
});
