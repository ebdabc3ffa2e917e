import { LockstepError } from '@lockstep/contract/errors';
import { expect, test } from 'vitest';
import { RepeatedPolls } from './repeated-polls.ts';

/** Returns a function that sends a poll, and returns the lines that the device has accepted for it. */
function createNode(clock = { nowMs: 0 }): (lostLine?: string) => Promise<readonly string[]> {
  const polls = new RepeatedPolls(() => clock.nowMs);
  return async (lostLine) => {
    const accepted: string[] = [];
    const write = (line: string) => async (): Promise<void> => {
      if (line === lostLine) throw new LockstepError(line === 'request' ? 'unavailable' : 'internal', 'lost');
      accepted.push(line);
    };
    const lines = { writeRequest: write('request'), writeResponse: write('response'), writeError: write('error') };
    const writer = polls.begin({ requestId: 'a', lines, computeId: (text) => text, writeShortLine: write('short') });
    await writer.writeRequest();
    await writer.writeResponse({ audited: { data: {}, deliveries: [], pollContent: 'same' } });
    return accepted;
  };
}

test.each(['request', 'response'])('no short line refers to a poll whose %s line was lost', async (line) => {
  const poll = createNode();
  await expect(poll(line)).rejects.toThrow('lost');
  expect([await poll(), await poll()]).toEqual([['request', 'response'], ['short']]);
});

test('refuses a poll whose short line is lost', async () => {
  const poll = createNode();
  await poll();
  await expect(poll('short')).rejects.toMatchObject({ code: 'unavailable' });
});

test('writes full lines again after six hours, however many short ones lie between', async () => {
  const clock = { nowMs: 0 };
  const poll = createNode(clock);
  await poll();
  clock.nowMs = 6 * 3_600_000 - 1;
  expect(await poll()).toEqual(['short']);
  clock.nowMs += 1;
  expect(await poll()).toEqual(['request', 'response']);
});
