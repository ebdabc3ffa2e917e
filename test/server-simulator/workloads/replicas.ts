// Invariant: nodes that have applied the same entries store the same records. The nodes' own digests are not consulted.
// Invariant: `putNew` replaces no stored record.
import { subscribe } from 'node:diagnostics_channel';
import { appliedIndexStorageKey, stateStorageKeyPrefix } from '@lockstep/storage/state-key';
import { decryptStateValue } from '@lockstep/storage/stored-value';
import { findState, getContext, type Machine } from '../cluster.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Workload } from '../workload.ts';
import { minuteMs } from '../world.ts';

const replacedKeys = new Set<string>();

// platform/patches.ts publishes to this channel.
subscribe('simulation.new-key', (message) => {
  const { fullKey, isStored } = message as { fullKey: string; isStored: boolean };
  if (isStored) replacedKeys.add(fullKey);
});

export const workload: Workload = {
  isAlways: true,
  setUp: async ({ cluster: { machines }, fail }) => {
    replacedKeys.clear();
    const check = async (): Promise<void> => {
      for (const key of replacedKeys) fail('new-key-is-stored', key);
      if (machines.length === 1) return;
      const listIndexes = () => machines.map((one) => findState(one)?.values.get(appliedIndexStorageKey)?.join());
      for (const deadlineMs = performance.now() + minuteMs; new Set(listIndexes()).size > 1; await sleep(20))
        if (performance.now() > deadlineMs) return fail('replica-lags', listIndexes().join(' '));
      const states = machines.map(readRecords);
      for (const key of new Set(states.flatMap((state) => [...state.keys()]))) {
        const records = states.map((state) => state.get(key) ?? 'none');
        if (new Set(records).size > 1) fail('replicas-differ', `${key}: ${records.join(', ')}`);
      }
    };
    return { check, finish: check };
  },
};

/** Returns the version and plaintext of each record. Every node encrypts with its own nonces. */
function readRecords(machine: Machine): ReadonlyMap<string, string> {
  const sealer = getContext(machine)?.sealController.barrier.values();
  if (sealer === undefined) throw new Error(`${machine.name} is sealed`);
  const records = new Map<string, string>();
  for (const [key, stored] of findState(machine)?.values ?? []) {
    if (!key.startsWith(stateStorageKeyPrefix)) continue;
    const { version, value } = decryptStateValue(sealer, Buffer.from(key, 'latin1').toString(), stored);
    records.set(key, `${version} ${Buffer.from(value).toString('hex')}`);
  }
  return records;
}
