import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { InMemoryLogTail } from '@lockstep/core/raft/entry-tail';
import { describe, expect, test } from 'vitest';
import { toErrorLogFields, createLogger } from './log.ts';

const canary = 'canary-Zq7';

function captureError(work: () => unknown): unknown {
  try {
    work();
  } catch (error) {
    return error;
  }
  return expect.unreachable('expected an error');
}

describe('error log fields', () => {
  test.each<[what: string, error: unknown]>([
    ['an arbitrary error message', new Error(canary, { cause: new Error(canary, { cause: canary }) })],
    ['a message that resembles a stack frame', new Error(`x\n    at ${canary} (file:///${canary}.ts:1:1)`)],
    ['a parse error that quotes its input', captureError(() => JSON.parse(`{"password": ${canary}`))],
    ['a Node.js error that quotes its argument', captureError(() => new TextDecoder(canary))],
    ['a BigInt conversion error', captureError(() => BigInt(canary))],
    ['an AggregateError', new AggregateError([new Error(canary)], canary)],
    ['a thrown string', canary],
    ['a thrown object', { canary }],
    ['an error name and code', Object.assign(new Error('x'), { name: `${canary} x`, code: `${canary} x` })],
  ])('omit secrets in %s', (_what, error) => {
    expect(JSON.stringify(toErrorLogFields(error))).not.toContain('canary');
  });

  test('include the error type and stack', () => {
    const { error, stack } = toErrorLogFields(captureError(() => JSON.parse('{')));
    expect(error).toBe('SyntaxError');
    expect(stack).toMatch(/^ {4}at JSON\.parse \(<anonymous>\)\n {4}at .*log\.test\.ts:\d+:\d+/);
  });

  test('include the messages of Lockstep, system and consensus errors', () => {
    const system = Object.assign(new Error('write EPIPE'), { code: 'EPIPE', syscall: 'write' });
    const rejection = new LockstepError('unavailable', 'it is away', {
      cause: new TypeError(canary, { cause: system }),
    });
    expect(toErrorLogFields(rejection)).toMatchObject({ error: 'it is away', cause: 'TypeError: write EPIPE' });
    const tail = new InMemoryLogTail(LogIndex(5));
    const lost = captureError(() => tail.push({ index: LogIndex(9), term: 1, data: new Uint8Array(0) } as never));
    expect(toErrorLogFields(lost)['error']).toMatch(/^entry 9 does not follow/);
  });
});

test('writes one JSON line per event synchronously and redacts secrets', () => {
  const lines: string[] = [];
  const log = createLogger({ node: 'a', wallMs: () => 0, write: (line) => lines.push(line) });
  const secret = Secret.fromText(canary);
  log.info('started');
  log.error('failed', { text: 'a\n"%s', secret, nested: [secret] } as never);
  const common = { time: '1970-01-01T00:00:00.000Z', node: 'a', logger: 'core' };
  expect(lines.join('')).toMatch(/^(.+\n){2}$/);
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    { ...common, level: 'info', event: 'started' },
    { ...common, level: 'error', event: 'failed', text: 'a\n"%s', secret: '[secret]', nested: ['[secret]'] },
  ]);
});
