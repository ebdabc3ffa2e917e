import { LogIndex, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { CommittedHistory } from './check/committed-history.ts';
import { hashBytes } from './hashing.ts';
import { getMutant, applySourceEdit } from './load-mutant.ts';
import { simulate } from './simulate.ts';

const seeds = Array.from({ length: 20 }, (_, at) => at + 1);

test.each(seeds)('seed %i breaks no invariant', (seed) => {
  expect(simulate({ seed, seconds: 8 }).failure).toBeUndefined();
});

test('runs are deterministic per seed and differ between seeds', () => {
  const [first, again, other] = [7, 7, 8].map((seed) => simulate({ seed, seconds: 8 }));
  expect(again).toEqual(first);
  expect(other?.traceHash).not.toBe(first?.traceHash);
});

test('the seeds exercise commits, elections, crashes, snapshots, membership changes and client requests', () => {
  const results = seeds.slice(0, 10).map((seed) => simulate({ seed, seconds: 8 }));
  const total = (select: (result: (typeof results)[number]) => number): number =>
    results.reduce((sum, result) => sum + select(result), 0);
  expect(total((result) => result.committed)).toBeGreaterThan(500);
  expect(total((result) => result.elections)).toBeGreaterThan(20);
  expect(total((result) => result.crashes)).toBeGreaterThan(20);
  expect(total((result) => result.snapshotsInstalled)).toBeGreaterThan(0);
  expect(total((result) => result.membershipChanges)).toBeGreaterThan(10);
  expect(total((result) => result.counts.applied)).toBeGreaterThan(500);
  expect(total((result) => result.counts.read)).toBeGreaterThan(300);
});

test('accepts an explicit node count', () => {
  expect(simulate({ seed: 1, seconds: 2, nodes: 1 })).toMatchObject({ nodes: 1, failure: undefined });
});

test('rejects a mutant whose target text is missing', () => {
  const edit = { file: 'raft/raft.ts', from: 'no such line', to: '' };
  expect(() => applySourceEdit('a\nb\n', edit)).toThrow('occurs 0 times in raft/raft.ts, expected once');
});

test('rejects an unknown mutant name', () => {
  expect(() => getMutant('nonesuch')).toThrow('mutant "nonesuch" does not exist; there are commit-old-term');
});

test('detects a refused write that is later applied', () => {
  const committed = new CommittedHistory();
  committed.recordRefusal('t1');
  const data = Buffer.from('1 1 0\nt1 c 0 k - v');
  const entry = { index: LogIndex(1), term: Term(1), type: 'transactions', data } as const;
  committed.recordCommit(1, { term: 1, hash: hashBytes(data), commitTerm: 1 }, undefined);
  expect(() => committed.recordApply(entry)).toThrow('t1 was refused, but is at 1');
});
