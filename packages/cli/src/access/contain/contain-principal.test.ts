import { standbyWarningPrefix } from '@lockstep/contract/standby-rules';
import { expect, onTestFinished, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import { openTestNode, type StubResponse } from '../../program/test-node.fixture.ts';

const containment = { id: 'c1', name: 'entity:web-1' };
const reply = (data: object, ...warnings: string[]): StubResponse => ({
  status: 200,
  body: { request_id: '1', data, warnings },
});
const blocked = reply({ containment });
const inState = (state: string) =>
  reply({ containment: { ...containment, state }, ending: { total: 0 }, waiting: ['Leases are paused.'] });
const finished = inState('contained');
const noLeader = { status: 503, code: 'no-leader', body: { errors: ['no leader'] } };
const listAccounts = (...accounts: object[]) =>
  reply({
    replace: {
      total: accounts.length,
      items: accounts.map((one) => ({ kind: 'static-account', namespace: '', ...one })),
    },
  });
// The first role has two accounts, so the third write is that of the second role.
const rotations = [
  listAccounts(
    { path: 'a', rotation: { path: 'rotate/a', count: 2 } },
    { path: 'b', rotation: { path: 'rotate/b', count: 1 } },
  ),
  reply({}),
  reply({}),
  { status: 400, body: { errors: ['down'] } },
];

// The stub node sends these responses in order, and repeats the last.
test.each([
  ['a change of leader', '', [blocked, noLeader, inState('ending'), finished], '60', 0, 'Scanning'],
  [
    'an unconfirmed block',
    '',
    [reply({ containment }, `${standbyWarningPrefix}west`), finished],
    '60',
    2,
    'would undo',
  ],
  ['stalled revocations', '', [blocked, inState('ending')], '2', 2, 'Leases are paused.'],
  ['a failed rotation', ' -rotate', [blocked, finished, ...rotations, finished], '60', 2, 'b was not rotated'],
  [
    'a rotation whose second request fails',
    ' -rotate',
    [blocked, finished, ...rotations.toSpliced(2, 1), reply({}), finished],
    '60',
    2,
    'a is only partly rotated, by 1 of 2 requests',
  ],
  [
    'a rotation with an unknown outcome',
    ' -rotate',
    [
      blocked,
      finished,
      ...rotations.with(3, { status: 500, code: 'internal', body: { errors: ['failed'] } }),
      finished,
    ],
    '60',
    2,
    'b may not have been rotated',
  ],
  [
    'a deleted role',
    ' -rotate',
    [blocked, finished, listAccounts({ path: 'c', rotation: null }), finished],
    '60',
    2,
    'c was not rotated',
  ],
])('prints the status and sets the exit code after %s', async (...[, option, responses, timeout, code, message]) => {
  let count = 0;
  const node = await openTestNode(() => responses[Math.min(count++, responses.length - 1)] ?? noLeader);
  onTestFinished(node.close);
  const terminal = createTerminal('/nonexistent', {
    VAULT_ADDR: `http://${node.address}`,
    VAULT_CLIENT_TIMEOUT: timeout,
  });
  expect(await runCli(`contain -yes -format=json web-1${option}`, terminal)).toEqual({
    code,
    out: expect.stringContaining('"state"'),
    err: expect.stringContaining(message),
  });
});
