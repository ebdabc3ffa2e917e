import { expect, test } from 'vitest';
import { decodeControlEntry, encodeControlEntry } from './control-entry.ts';
import type { Recovery } from '@lockstep/contract/log.generated';
import { recordRecovery, buildRecoveryHistoryReply, recoveryHistoryEntriesMax } from './recoveries.ts';

const recovery = (epoch: number): Recovery => ({
  epoch,
  node: 7,
  atMs: 1_800_000_000_000,
  command: 'lockstep cluster recover --config node.json',
  by: 'root@node-1',
  program: '0.1.0',
  lastIndex: 90 + epoch,
  lastTerm: 4,
  commit: 88,
  removedNodes: [8, 9],
  epochId: '00112233aabbccdd',
  region: '',
  rejoiningAddresses: [],
  excludedAddresses: [],
});

test('a recovery control entry round-trips without a seal configuration', () => {
  const entry = { seal: undefined, bootstrap: new Uint8Array(0), restore: undefined, recovery: recovery(1) };
  expect(decodeControlEntry(encodeControlEntry(entry))).toEqual(entry);
  expect(() => decodeControlEntry(encodeControlEntry({ ...entry, recovery: undefined }))).toThrow();
});

test('retains the latest recoveries up to the limit', () => {
  const stored = new Map<string, Uint8Array>();
  const state = {
    get: (key: string) => stored.get(key),
    put: (key: string, value: Uint8Array) => void stored.set(key, value),
    wake: () => expect.unreachable(),
    rewoundMs: () => 0,
    putNew: () => expect.unreachable(),
    setCondition: () => expect.unreachable(),
    delete: () => expect.unreachable(),
  };
  recordRecovery(state, undefined);
  expect([stored.size, buildRecoveryHistoryReply(state)]).toEqual([0, []]);
  const epochs = (): unknown => buildRecoveryHistoryReply(state).map((reply) => Object.entries(reply ?? {})[0]?.[1]);
  for (let epoch = 1; epoch <= recoveryHistoryEntriesMax; epoch++) recordRecovery(state, recovery(epoch));
  expect(epochs()).toEqual(Array.from({ length: recoveryHistoryEntriesMax }, (_, at) => at + 1));
  recordRecovery(state, recovery(recoveryHistoryEntriesMax + 1));
  expect(epochs()).toEqual(Array.from({ length: recoveryHistoryEntriesMax }, (_, at) => at + 2));
  expect(buildRecoveryHistoryReply(state)[0]).toMatchObject({ node: '7', last_index: 92, removed_nodes: ['8', '9'] });
});
