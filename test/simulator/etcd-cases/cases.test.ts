import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runCaseFile } from './run-file.ts';

/** Overrides the location of etcd's test data (Apache-2.0), which defaults to a folder beside the repository. */
const configuredFolder = process.env['LOCKSTEP_ETCD_RAFT_TESTDATA'];
const folder = configuredFolder ?? join(import.meta.dirname, '../../../../shared/etcd-raft-testdata');

// Vitest evaluates a `describe` body even if the suite is skipped, so a missing folder must give an empty list.
const files = existsSync(folder)
  ? readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.txt'))
  : [];
describe.runIf(files.length > 0)('etcd’s cases', () => {
  test.each(files.sort())('%s', (file) => {
    expect(runCaseFile(readFileSync(join(folder, file), 'utf8'))).toMatchObject({ kind: 'passed' });
  });
});

// Report missing test data as a skipped test, or as a failure if the folder was configured explicitly.
if (!existsSync(folder)) {
  if (configuredFolder === undefined)
    test.skip('etcd’s cases: not found beside the repository, LOCKSTEP_ETCD_RAFT_TESTDATA may name their folder', () => {});
  else test('LOCKSTEP_ETCD_RAFT_TESTDATA names a folder', () => expect.fail(`no folder at ${folder}`));
}

describe('rejects a test file with', () => {
  test.each([
    ['no directives', '# nothing\n', 'there is no directive'],
    ['no separator', 'campaign 1\n', 'line 1: no ---- after the directive'],
    ['unterminated output', 'campaign 1\n----\n----\nx\n', 'line 3: no second pair of ----'],
    ['an unknown command', file('campaign 1', 'jump 1'), 'line 9: jump: unknown command'],
    ['an unknown command on an input line', file('campaign 1\njump 1'), 'line 5: campaign: unknown command'],
    ['an unknown node', file('campaign 4'), 'line 5: campaign: there is no node 4'],
    ['a missing node argument', file('campaign'), 'line 5: campaign: "" is not a number'],
    ['an unknown add-nodes option', 'add-nodes 1 voters=(1) index=2 colour=red\n----\nok\n', 'unknown option "colour"'],
    ['an invalid option value', 'add-nodes 1 read-only=never\n----\nok\n', 'read-only can\'t be "never"'],
    ['an invalid boolean', 'add-nodes 1 prevote=perhaps\n----\nok\n', 'prevote must be true or false, is "perhaps"'],
    ['an index of 1', 'add-nodes 1 voters=(1) index=1\n----\nok\n', 'index must be more than 1'],
    ['an unknown log level', file('log-level loud'), 'unknown log level "loud"'],
    [
      'an unknown stabilize option',
      file('stabilize 1 speed=2'),
      'unknown option "speed"; supported options: log-level',
    ],
    ['an unknown message type', file('deliver-msgs 1 type=MsgJump'), 'unknown message type "MsgJump"'],
    ['a compaction at a missing entry', file('compact 1 17'), 'there is no entry 17 to compact at'],
    ['an unknown transition', file('propose-conf-change 1 transition=slow\nv2'), 'unknown transition "slow"'],
    ['an unknown step', file('propose-conf-change 1\nx2'), 'unknown step "x"'],
    ['an invalid vote', 'vote cfg=(1) votes=(x)\n----\nVoteWon\n', 'a vote is y, n or _, not "x"'],
    [
      'an interaction command after a quorum command',
      'vote cfg=(1) votes=(y)\n----\nVoteWon\n\ncampaign 1\n----\nok\n',
      'line 5',
    ],
    [
      'an unknown membership command',
      'simple\nv1\n----\nvoters=(1)\n1: StateProbe match=0 next=1\n\nleap\n----\n',
      'leap',
    ],
  ])('%s', (_name, text, reason) => {
    expect(runCaseFile(text)).toEqual({ kind: 'unreadable', why: expect.stringContaining(reason) as string });
  });
});

describe('reports the line of a mismatch in', () => {
  test.each([
    ['the leader', file('stabilize', 'raft-state', { 9: '1: StateLeader (Voter) Term:1 Lead:1' }), 9, 'StateFollower'],
    ['the contents of a Ready', file('campaign 1', 'process-ready 1', { 9: 'HardState Term:7 Commit:2' }), 9, 'Term:7'],
    ['a dropped proposal', file('propose 1 x'), 5, 'raft proposal dropped'],
    ['a quorum', 'vote cfg=(1,2) votes=(y,n)\n----\nVoteWon\n', 1, 'VoteLost'],
    ['a configuration', 'simple\nv1\n----\nvoters=(2)\n', 1, 'voters=(1)'],
    ['a rejected change', 'leave-joint\n----\nvoters=(2)\n', 1, 'only a joint configuration can be left'],
  ])('%s', (_name, text, line, detail) => {
    expect(runCaseFile(text)).toMatchObject({ kind: 'differs', line, how: expect.stringContaining(detail) as string });
  });
});

describe('a file passes', () => {
  test('when a follower forwards a proposal, and a node without a leader drops it', () => {
    const followUp = ['stabilize log-level=none', 'raft-log 3'];
    const log = ['1/3 EntryNormal ""', '1/4 EntryNormal "here"'].join('\n');
    expect(runCaseFile(buildFileWithLeader('propose 3 here', ...followUp, { 21: log }))).toMatchObject({
      kind: 'passed',
    });
    expect(runCaseFile(file('propose 1 x', { 5: 'raft proposal dropped' }))).toMatchObject({ kind: 'passed' });
  });

  test('when a follower forwards a leadership transfer', () => {
    const state = ['1: StateFollower (Voter) Term:2 Lead:3', '2: StateFollower (Voter) Term:2 Lead:3'];
    const text = buildFileWithLeader('transfer-leadership from=2 to=3', 'stabilize log-level=none', 'raft-state', {
      21: [...state, '3: StateLeader (Voter) Term:2 Lead:3'].join('\n'),
    });
    expect(runCaseFile(text)).toEqual({ kind: 'passed', directives: 6 });
  });

  test('when only messages of one type are delivered, and no others', () => {
    const log = 'log is empty: first index=3, last index=2';
    const text = buildFileWithLeader(
      'propose 1 x',
      'process-ready 1',
      'deliver-msgs 2 type=MsgHeartbeat',
      'raft-log 3',
      {
        17: 'Ready MustSync=true:\nEntries:\n1/4 EntryNormal "x"',
        27: '1/3 EntryNormal ""',
      },
    );
    expect(runCaseFile(text)).toMatchObject({ kind: 'passed' });
    expect(runCaseFile(file('raft-log 1', { 5: log }))).toMatchObject({ kind: 'passed' });
  });

  test('when leases keep a follower from forgetting its leader', () => {
    const begin = 'add-nodes 1 voters=(2) index=2 checkquorum=true read-only=lease-based\n----\nok\n';
    expect(runCaseFile(`${begin}\nforget-leader 1\n----\nok\n`)).toEqual({ kind: 'passed', directives: 2 });
  });

  test('when unvalidated membership changes are applied one per Ready', () => {
    const options = 'max-committed-size-per-ready=1 disable-conf-change-validation=true';
    const buildSingleNodeFile = (expected: string): string =>
      `add-nodes 1 voters=(1) index=2 ${options}\n----\nok\n\nlog-level none\n----\nok\n\ncampaign 1\n----\nok\n\nstabilize\n----\nok\n\n` +
      `log-level debug\n----\nok\n\npropose-conf-change 1 transition=explicit\nl2 l3\n----\nok\n\npropose-conf-change 1\n----\nok\n\n` +
      `process-ready 1\n----\nReady:\nEntries:\n1/4 EntryConfChangeV2 l2 l3\n1/5 EntryConfChangeV2\n\n` +
      `process-ready 1\n----\n${expected}`;
    const first =
      'Ready:\nHardState Term:1 Vote:1 Commit:5\nCommittedEntries:\n1/4 EntryConfChangeV2 l2 l3\n' +
      'INFO 1 switched to configuration voters=(1)&&(1) learners=(2 3)\n';
    expect(runCaseFile(buildSingleNodeFile(first))).toMatchObject({ kind: 'passed' });
    expect(runCaseFile(buildSingleNodeFile(first.replace('learners=(2 3)', 'learners=(2)')))).toMatchObject({
      kind: 'differs',
    });
    // etcd's test output omits configuration changes at log levels above INFO.
    const quiet = buildSingleNodeFile(first.slice(0, first.indexOf('INFO'))).replace(
      'log-level debug',
      'log-level warn',
    );
    expect(runCaseFile(quiet)).toMatchObject({ kind: 'passed' });
  });

  test('when a quorum command expects an error for too few values', () => {
    const text =
      'committed cfg=(1,2,3) idx=(1,2)\n----\nerror: mismatched input (explicit or _) for voters [1 2 3]: [1 2]\n';
    expect(runCaseFile(text)).toMatchObject({ kind: 'passed' });
  });
});

type Expected = { readonly [line: number]: string };

/**
 * Builds a test file that adds three nodes (lines 1–4) and runs the directives. Expected output is keyed by line number
 * and defaults to `ok`.
 */
function file(...directives: readonly (string | Expected)[]): string {
  const expected = directives.find((part) => typeof part !== 'string') ?? {};
  let text = 'add-nodes 3 voters=(1,2,3) index=2\n----\nok\n\n';
  for (const directive of directives) {
    if (typeof directive !== 'string') continue;
    const line = text.split('\n').length;
    text += `${directive}\n----\n${expected[line] ?? 'ok'}\n\n`;
  }
  return text;
}

/** Builds a three-node test file that elects node 1 before running the directives. */
function buildFileWithLeader(...directives: readonly (string | Expected)[]): string {
  return file('campaign 1', 'stabilize log-level=none', ...directives);
}
