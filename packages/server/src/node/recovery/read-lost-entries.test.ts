import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogIndex, Term } from '@lockstep/contract/ids';
import { expect, onTestFinished, test } from 'vitest';
import { directoryFormat } from '../../disk/data-directory.ts';
import { findForkIndex, readLostEntries } from './read-lost-entries.ts';

// The survivor's log ended at index 20 in term 2, and was committed up to index 15.
test.each([
  ['continues the survivor’s', { 1: 2, 25: 3 }, 30, 20],
  ['has replaced the survivor’s last entries', { 1: 2, 18: 3 }, 30, 15],
  ['is a prefix of the survivor’s', { 1: 2 }, 17, 17],
  ['ends with entries of an earlier leader', { 1: 1 }, 17, 15],
])('finds the fork of a log that %s', (_name, terms, lastIndex, expected) => {
  const termRuns = Object.entries(terms).map(([at, term]) => ({ firstIndex: LogIndex(Number(at)), term: Term(term) }));
  const membership = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const snapshot = { id: '', index: LogIndex(0), term: Term(0), membership };
  const stored = { termRuns, snapshot, lastIndex: LogIndex(lastIndex) };
  expect(findForkIndex(stored, { lastIndex: 20, lastTerm: 2, commit: 15 })).toBe(expected);
});

test('refuses the disk of another cluster that excluded a node with the same id', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-failback-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(
    join(directory, 'NODE'),
    JSON.stringify({ cluster_id: 'a'.repeat(32), node: 1, incarnation: 1, format: directoryFormat }),
  );
  const recoveries = [{ removedNodes: [1], lastIndex: 20, lastTerm: 2, commit: 15 }];
  const options = { directory, clusterId: 'b'.repeat(32), recoveries, uid: undefined, onBatch: async () => {} };
  await expect(readLostEntries(options)).rejects.toThrow(`belongs to cluster ${'a'.repeat(32)}`);
});
