import { copyFileSync, cpSync, mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { afterEach, describe, expect, test } from 'vitest';
import { raftTermIncreaseMax } from '../limits.ts';
import { encodeMembershipChange } from '../raft/membership-codec.ts';
import { encodeMembers } from '../raft/member-list-codec.ts';
import type { Entry, Membership } from '../raft/types.ts';
import { forceSingleNodeMembership, type ForceMembershipOptions, type ForceMembershipPlan } from './force-level-log.ts';
import { openLevelLog } from './level-log.ts';
import {
  createBatch,
  createEntries,
  createHardState,
  readRange,
  saveMembership,
  threeVoters,
  membershipWithLearner,
  writeBatches,
} from './log-samples.fixture.ts';

const clusterId = 'c1';
const node = NodeId(1);
const cleanups: (() => void | Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'force-'));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

const open = (directory: string): ReturnType<typeof openLevelLog> =>
  openLevelLog({
    directory,
    clusterId,
    node,
    format: { incarnation: 77, membership: threeVoters },
    onFatal: (error) => expect.unreachable(String(error)),
  });

/** Creates a log of nine entries (five committed) followed by `more`, and returns its directory. */
async function createLog(membership = threeVoters, more: readonly Entry[] = []): Promise<string> {
  const directory = newDirectory();
  const { store } = await open(directory);
  await writeBatches(
    store,
    createBatch({ entries: [...createEntries(1, 9, 4), ...more], hardState: createHardState(6, 2, 5) }),
  );
  if (membership !== threeVoters) await saveMembership(store, membership, 5);
  await store.close();
  return directory;
}

const controlData = Buffer.from('by force');

const force = (
  directory: string,
  more: Partial<ForceMembershipOptions> = {},
): ReturnType<typeof forceSingleNodeMembership> =>
  forceSingleNodeMembership({
    directory,
    clusterId,
    node,
    initialMembers: [],
    decide: () => Promise.resolve(controlData),
    ...more,
  });

/** Returns the recovery plan without modifying the log. */
async function dryRun(directory: string, more: Partial<ForceMembershipOptions> = {}): Promise<ForceMembershipPlan> {
  let found: ForceMembershipPlan | undefined;
  await force(directory, {
    ...more,
    decide: (plan) => {
      found = plan;
      return Promise.resolve(undefined);
    },
  });
  return found ?? expect.unreachable();
}

interface LogSummary {
  readonly membership: Membership;
  readonly hardState: unknown;
  readonly last: number;
}

async function readSummary(directory: string): Promise<LogSummary> {
  const { stored, store } = await open(directory);
  await store.close();
  return { membership: stored.membership, hardState: stored.hardState, last: stored.lastIndex };
}

describe('forcing the membership fails', () => {
  test('if the log is missing or belongs to another node or cluster', async () => {
    await expect(force(newDirectory())).rejects.toMatchObject({ code: 'not-initialized' });
    const directory = await createLog();
    await expect(force(directory, { node: NodeId(2) })).rejects.toMatchObject({ code: 'failed-precondition' });
    await expect(force(directory, { clusterId: 'c2' })).rejects.toMatchObject({ code: 'failed-precondition' });
    expect((await readSummary(directory)).membership).toEqual(threeVoters);
  });

  test('while the node runs', async () => {
    const directory = await createLog();
    const { store } = await open(directory);
    await expect(force(directory)).rejects.toMatchObject({
      code: 'failed-precondition',
      message: expect.stringMatching(/can't be opened.*if the node is running, stop it/),
    });
    await store.close();
  });

  test('if the node is the only voter, was removed or is not a member', async () => {
    const alone = { ...threeVoters, voters: [node] };
    await expect(force(await createLog(alone))).rejects.toThrow('node 1 is its cluster’s only voter');
    const others = { ...threeVoters, voters: [NodeId(2), NodeId(3)] };
    await expect(force(await createLog(others))).rejects.toThrow('does not know of its cluster yet');
    const { memberList } = membershipWithLearner;
    if (memberList === undefined) return expect.unreachable();
    const afterRemoval = { ...others, memberList: { ...memberList, removed: [{ node, pin: '' }] } };
    return expect(force(await createLog(afterRemoval))).rejects.toThrow('node 1 was removed from its cluster');
  });

  test('without changing the log if the decide callback throws', async () => {
    const directory = await createLog(membershipWithLearner);
    const decide = (): Promise<never> => Promise.reject(new Error('not now'));
    await expect(force(directory, { decide })).rejects.toThrow('not now');
    expect(await readSummary(directory)).toEqual({
      membership: membershipWithLearner,
      hardState: createHardState(6, 2, 5),
      last: 9,
    });
  });

  test('if a table file is corrupt', async () => {
    const directory = await createLog();
    await readSummary(directory);
    const table = readdirSync(directory).find((name) => name.endsWith('.ldb')) ?? '';
    truncateSync(join(directory, table), statSync(join(directory, table)).size - 1);
    await expect(force(directory)).rejects.toMatchObject({ code: 'corrupt' });
  });
});

describe('forcing the membership', () => {
  test('reports what would be lost and changes nothing in a dry run', async () => {
    const directory = await createLog(membershipWithLearner);
    const { forced } = await dryRun(directory);
    expect(forced).toMatchObject({ lastIndex: 9, lastTerm: 4, commit: 5, before: membershipWithLearner });
    expect(forced.leftBehind.map(({ node: left, name }) => [left, name])).toEqual([
      [2, ''],
      [3, ''],
      [4, 'four'],
    ]);
    expect(await readSummary(directory)).toEqual({
      membership: membershipWithLearner,
      hardState: createHardState(6, 2, 5),
      last: 9,
    });
  });

  test('leaves one voter in the next epoch, keeps all entries and appends a control entry', async () => {
    const directory = await createLog(membershipWithLearner);
    await force(directory);
    const { stored, store } = await open(directory);
    expect(stored).toMatchObject({
      appliedMembershipIndex: 10,
      lastIndex: 10,
      hardState: { term: 7, vote: 1, commit: 10 },
      membership: { voters: [1], votersOutgoing: [], learners: [], memberList: { index: 10, epoch: 2 } },
    });
    expect(stored.membership.memberList?.removed.map(({ node: left }) => left)).toEqual([2, 3, 4, 5]);
    const [ninth, last] = await readRange(store, { from: 9, until: 11 });
    expect(ninth).toMatchObject({ index: 9, term: 4 });
    expect(last).toEqual({ index: 10, term: 7, type: 'control', data: Uint8Array.from(controlData) });
    await store.close();
    await expect(force(directory)).rejects.toThrow('only voter');
  });

  test('takes addresses and key pins from the configuration if the log has no member list', async () => {
    const initialMembers = [1, 2, 3].map((id) => ({ node: NodeId(id), address: `n${id}:1`, pin: `pin${id}` }));
    const directory = await createLog();
    await force(directory, { initialMembers });
    const { memberList } = (await readSummary(directory)).membership;
    expect(memberList?.members).toMatchObject([{ node: 1, peerAddress: 'n1:1', pin: 'pin1' }]);
    expect(memberList?.removed).toEqual([
      { node: 2, pin: 'pin2' },
      { node: 3, pin: 'pin3' },
    ]);
  });

  test('removes nodes of unapplied membership changes and reports the control entries', async () => {
    const nine = { name: 'nine', peerAddress: 'n9:1', apiAddress: '', grpcAddress: '', pin: 'pin9', incarnation: 9 };
    const addLearner = encodeMembershipChange({
      transition: 'auto',
      steps: [{ kind: 'add-learner', node: NodeId(9) }],
      context: encodeMembers([{ node: NodeId(9), ...nine }]),
    });
    const at = (index: number): Pick<Entry, 'index' | 'term'> => ({ index: LogIndex(index), term: Term(5) });
    const more: readonly Entry[] = [
      { ...at(10), type: 'control', data: controlData },
      { ...at(11), type: 'membership', data: addLearner },
    ];
    const { forced, controls } = await dryRun(await createLog(membershipWithLearner, more));
    expect(forced.leftBehind.at(-1)).toEqual({ node: 9, ...nine });
    expect(controls).toEqual([{ ...at(10), type: 'control', data: Uint8Array.from(controlData) }]);
  });
});

test('a torn write of a forced membership leaves either the old or the new membership', async () => {
  const before = await createLog(membershipWithLearner);
  const old = await readSummary(before);
  const directory = newDirectory();
  cpSync(before, directory, { recursive: true });
  await force(directory);
  const log = readdirSync(directory).find((name) => name.endsWith('.log')) ?? expect.unreachable();
  const bytes = statSync(join(directory, log)).size;
  const outcomes = new Set<number>();
  for (const retained of [0, 1, 6, 7, 8, bytes >> 2, bytes >> 1, bytes - 2, bytes - 1, bytes]) {
    const cut = newDirectory();
    cpSync(directory, cut, { recursive: true });
    // The MARKER file, which records the last synced index, is updated after the log. Restore the old one to simulate a
    // crash during the write.
    copyFileSync(join(before, 'MARKER'), join(cut, 'MARKER'));
    truncateSync(join(cut, log), retained);
    const now = await readSummary(cut);
    outcomes.add(now.last);
    if (now.last === old.last) expect(now).toEqual(old);
    else
      expect(now).toMatchObject({ membership: { voters: [1], memberList: { epoch: 2 } }, hardState: { commit: 10 } });
  }
  expect([...outcomes].toSorted((a, b) => a - b)).toEqual([9, 10]);
  // The MARKER file now records the new last index, so truncating the log is detected as corruption.
  truncateSync(join(directory, log), bytes - 1);
  await expect(readSummary(directory)).rejects.toMatchObject({ code: 'corrupt' });
});

test('replaces a term that cannot be incremented with one that no election has reached', async () => {
  const directory = newDirectory();
  const { store } = await open(directory);
  const maxTerm = Number.MAX_SAFE_INTEGER;
  await writeBatches(
    store,
    createBatch({ entries: createEntries(1, 9, 4), hardState: createHardState(maxTerm, 2, 5) }),
  );
  await store.close();
  expect((await dryRun(directory)).forced.impossibleTerm).toBe(maxTerm);
  await force(directory);
  const after = await readSummary(directory);
  expect(after).toMatchObject({ membership: { voters: [1] }, last: 10 });
  expect(after.hardState).toEqual(createHardState(4 + raftTermIncreaseMax, 1, 10));
});
