import { expect, test } from 'vitest';
import {
  HandshakeLimiter,
  handshakeRateLimitWindowMs,
  eventLoopBusyThreshold,
  handshakesPerWindowMax,
  handshakesPerWindowWhenBusyMax,
  handshakeLimitExemptionTtlMs,
  rateLimitExemptNetworksMax,
} from './handshake-limiter.ts';

test('lowers the per-network limit while the node is busy', () => {
  let nowMs = handshakeRateLimitWindowMs;
  let utilization = eventLoopBusyThreshold + 0.01;
  const limiter = new HandshakeLimiter({ nowMs: () => nowMs, utilization: () => utilization });
  const countAdmitted = (network: string): number =>
    Array.from({ length: handshakesPerWindowMax + 5 }, () => limiter.tryAdmit(network)).filter(Boolean).length;
  expect([countAdmitted('a'), countAdmitted('b')]).toEqual([
    handshakesPerWindowWhenBusyMax,
    handshakesPerWindowWhenBusyMax,
  ]);
  nowMs += handshakeRateLimitWindowMs;
  expect(countAdmitted('a')).toBe(handshakesPerWindowWhenBusyMax);
  nowMs += handshakeRateLimitWindowMs;
  utilization = eventLoopBusyThreshold;
  expect(countAdmitted('a')).toBe(handshakesPerWindowMax);
});

test('exempts a bounded number of recently authenticated networks', () => {
  let nowMs = handshakeRateLimitWindowMs;
  const limiter = new HandshakeLimiter({ nowMs: () => nowMs, utilization: () => 1 });
  const countAdmitted = (network: string): number =>
    Array.from({ length: handshakesPerWindowMax + 5 }, () => limiter.tryAdmit(network)).filter(Boolean).length;
  limiter.exempt('office');
  expect([countAdmitted('office'), countAdmitted('elsewhere')]).toEqual([
    handshakesPerWindowMax + 5,
    handshakesPerWindowWhenBusyMax,
  ]);
  nowMs += handshakeLimitExemptionTtlMs;
  expect(countAdmitted('office')).toBe(handshakesPerWindowWhenBusyMax);
  limiter.exempt('office');
  for (let n = 0; n < rateLimitExemptNetworksMax; n++) limiter.exempt(`network ${n}`);
  expect(countAdmitted('office')).toBe(0);
});
