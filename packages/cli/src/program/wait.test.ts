import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createTerminal, runCli } from './run-cli.fixture.ts';
import { openTestNode, type StubResponse } from './test-node.fixture.ts';

/** Runs a command against a node that gives the responses in order, and repeats the last one. */
async function run(line: string, ...responses: readonly StubResponse[]) {
  let requests = 0;
  const node = await openTestNode(() => responses[Math.min(requests++, responses.length - 1)] ?? { status: 500 });
  onTestFinished(() => node.close());
  const terminal = createTerminal(join(tmpdir(), 'lockstep-no-home'), { LOCKSTEP_ADDR: `http://${node.address}` });
  return { ...(await runCli(line, terminal)), requests };
}

const refuse = (status: number, code: string): StubResponse => ({ status, code, body: { errors: [code] } });
const respond = (body: object): StubResponse => ({ status: 200, body: { initialized: true, sealed: false, ...body } });

test('repeats a write for which the node was not ready', async () => {
  const result = await run('unseal --wait=1m share', refuse(400, 'not-initialized'), respond({}));
  expect(result).toMatchObject({ code: 0, requests: 2, err: 'Waiting: not-initialized...\n' });
});

test.each([
  ['unseal --wait=1m share', refuse(503, 'outcome-unknown')],
  ['unseal --wait=1m share', { status: 502 }],
  ['unseal --wait=1m share', refuse(400, 'invalid-input')],
  ['unseal share', refuse(400, 'not-initialized')],
  ['cluster members --wait=1m', refuse(403, 'denied')],
])('%s is not repeated after %j', async (line, response) => {
  expect(await run(line, response, respond({}))).toMatchObject({ code: 2, requests: 1 });
});

test('ends at the deadline with the last error', async () => {
  const { code, err } = await run('cluster members --wait=1s', refuse(503, 'no-leader'));
  expect([code, err]).toEqual([2, expect.stringMatching(/Timed out after 1s: no-leader\nError: .*has no quorum/s)]);
});

test.each([
  [{}, 0],
  [{ disk: 'low' }, 0],
  [{ disk: 'full' }, 2],
  [{ ha_connection_healthy: false }, 2],
  [{ first_start_pending: true }, 2],
])('status of an unsealed node with %j exits with %d', async (health, code) => {
  expect(await run('status --wait=0s', respond(health))).toMatchObject({ code });
});

test.each([
  ['--voters=1', 0],
  ['--voters=2', 2],
  ['--wait=0s', 2],
])('cluster members %s exits with %d if one of two voters is healthy', async (option, code) => {
  const members = [{ role: 'voter' }, { role: 'voter', unhealthy_reason: 'sealed' }, { role: 'learner' }];
  expect(await run(`cluster members ${option}`, respond({ members }))).toMatchObject({ code });
});
