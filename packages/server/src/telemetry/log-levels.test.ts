import { LockstepError } from '@lockstep/contract/errors';
import { describe, expect, test } from 'vitest';
import { logConsensusEvent, logPeerEvent } from './consensus-log.ts';
import { leaderlessChecksBeforeWarning, startupLeaderlessChecksBeforeWarning } from './limits.ts';
import { recentLogCharactersMax } from './log-tail.ts';
import { createLogger, logTaskFailure } from './log.ts';
import { readLogOverrides } from './log-config.ts';
import type { LogFormat } from './log-format.ts';
import type { LogLevel } from './log-levels.ts';
import { LogRateLimiter } from './log-rate-limiter.ts';
import { QuorumStatusLogger } from './quorum-log.ts';

function openLog(options: { readonly level?: LogLevel; readonly format?: LogFormat } = {}) {
  const lines: string[] = [];
  const log = createLogger({ node: 'a', wallMs: () => 0, write: (line) => lines.push(line), ...options });
  const events = (): string[] => lines.map((line) => JSON.parse(line)).map(({ level, event }) => `${level} ${event}`);
  return { log, lines, events };
}

test('writes the events at or above the level of their logger', () => {
  const { log, events } = openLog({ level: 'warn' });
  log.levels.override('raft', 'debug');
  for (const logger of [log, log.named('raft')])
    for (const level of ['trace', 'debug', 'info', 'warn'] as const) logger[level]('e');
  expect(events()).toEqual(['warn e', 'debug e', 'info e', 'warn e']);
});

test('the standard format keeps an event on one line, without control characters', () => {
  const { log, lines } = openLog({ format: 'standard' });
  log.named('auth').warn('failed', { count: 2, text: 'a b\n\u001b[2J\u009b\u202e', absent: undefined });
  expect(lines).toEqual([
    '1970-01-01T00:00:00.000Z [WARN]  auth: failed: node=a count=2 text="a b\\n\\u001b[2J%C2%9B%E2%80%AE"\n',
  ]);
});

test('keeps a bounded number of recent lines, whatever the level of the output', () => {
  const { log, lines } = openLog({ level: 'error' });
  for (let index = 0; index < 2_000; index++) log.info('e', { index, padding: 'x'.repeat(1_000) });
  expect(lines).toEqual([]);
  const [notice = '', ...recent] = log.tail.formatRecent().split(/(?<=\n)/);
  expect(JSON.parse(notice)).toMatchObject({ event: 'older-lines-omitted', count: 2_000 - recent.length });
  expect(recent.join('').length).toBeLessThanOrEqual(recentLogCharactersMax);
  expect(recent.at(-1)).toContain('"index":1999');
});

test('a flag takes precedence over LOCKSTEP_ variables, and those over VAULT_ variables', () => {
  const env = { LOCKSTEP_LOG_LEVEL: 'WARNING', VAULT_LOG_LEVEL: 'debug', VAULT_LOG_FORMAT: 'standard' };
  expect(readLogOverrides({}, env)).toEqual({ level: 'warn', format: 'standard' });
  expect(readLogOverrides({ logLevel: 'err', logFormat: 'json' }, env)).toEqual({ level: 'error', format: 'json' });
  expect(() => readLogOverrides({}, { VAULT_LOG_LEVEL: 'loud' })).toThrow('VAULT_LOG_LEVEL must be one of trace,');
  expect(() => readLogOverrides({ logFormat: 'xml' }, {})).toThrow('--log-format must be one of json, standard');
});

test.each([
  ['leader', {}, 'info'],
  ['peer-disconnected', {}, 'info'],
  ['removed', {}, 'info'],
  ['disk-space', { disk: 'ok' }, 'info'],
  ['disk-space', { disk: 'low' }, 'warn'],
  ['disk-space', { disk: 'full' }, 'error'],
  ['quarantined', {}, 'error'],
  ['state-differs', {}, 'error'],
])('logs the consensus event %s %o as %s', (event, fields, level) => {
  const { log, lines } = openLog();
  logConsensusEvent(log, event, { ...fields, node: 7 });
  expect(JSON.parse(lines.join(''))).toMatchObject({ level, event, node: 'a', peer: 7 });
});

test('a refused peer is a warning only after the node has joined', () => {
  const { log, lines } = openLog();
  for (const isJoining of [true, false]) logPeerEvent(log, { kind: 'refused', node: 7 }, isJoining);
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { level: 'info', event: 'peer-refused', node: 'a', peer: 7 },
    { level: 'warn', event: 'peer-refused', node: 'a', peer: 7 },
  ]);
});

test('a task that fails during an election is a warning, but corruption and bugs are errors', () => {
  const { log, events } = openLog();
  for (const error of [new LockstepError('no-leader', ''), new LockstepError('corrupt', ''), new TypeError()])
    logTaskFailure(log, 'e', error);
  expect(events()).toEqual(['warn e', 'error e', 'error e']);
});

test('the rate limiter reports the suppressed events with the next line', () => {
  const limiter = new LogRateLimiter(1, 1_000);
  const admitted = [0, 1, 999, 1_000, 2_000].map((nowMs) => limiter.admit(nowMs));
  expect(admitted).toEqual([{}, undefined, undefined, { suppressed: 2 }, {}]);
});

describe('QuorumStatusLogger', () => {
  const run = (leaders: readonly (string | undefined)[], isParticipating = true): string[] => {
    const { log, events } = openLog();
    const quorumLog = new QuorumStatusLogger(log);
    for (const leader of leaders) quorumLog.check({ leader, term: 1, voters: 3, isParticipating });
    return events();
  };
  const none = (checks: number): undefined[] => Array.from({ length: checks });

  test('an election is routine', () => {
    expect(run(['a', ...none(leaderlessChecksBeforeWarning - 1), 'b', 'b'])).toEqual([
      'info leader-changed',
      'info leader-changed',
    ]);
  });

  test('a lasting absence of a leader is an error', () => {
    const events = run(['a', ...none(leaderlessChecksBeforeWarning + 5), 'a']);
    expect(events).toEqual(['info leader-changed', 'error quorum-lost', 'info quorum-restored']);
  });

  test('a node that starts before its peers warns first', () => {
    expect(new Set(run(none(startupLeaderlessChecksBeforeWarning - 1)))).toEqual(new Set(['warn waiting-for-quorum']));
    expect(run(none(2 * startupLeaderlessChecksBeforeWarning)).at(-1)).toBe('error quorum-lost');
  });

  test('a removed node needs no leader', () => {
    expect(run(none(2 * startupLeaderlessChecksBeforeWarning), false)).toEqual([]);
  });
});
