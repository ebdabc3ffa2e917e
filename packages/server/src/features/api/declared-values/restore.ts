import { scanKeys } from '@lockstep/contract/scan-keys';
import { declaredValuesPrefix } from '@lockstep/engine-system/declared-values';
import { declaredValuesCodec, systemFacts } from '@lockstep/engine-system/facts.generated';
import type { RestoreRule } from '../../../request/record-rules.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';

/**
 * A restore keeps some current values, such as passwords, and reverts others. So if an object's hashes have changed
 * since the snapshot, neither set describes the result. The newer one is kept, as unconfirmed.
 */
export const restoreDeclaredValues: RestoreRule<StateReader> = async ({ runtime }, restore) => {
  if (!restore.isRelated) return;
  for (const { mounts } of restore.scopes) {
    const snapshot = restore.state(mounts.system);
    for await (const key of scanKeys(snapshot, declaredValuesPrefix)) {
      const saved = snapshot.get(key);
      const current = runtime.state(mounts.system).get(key);
      if (saved === undefined || (current !== undefined && Buffer.compare(saved, current) === 0)) continue;
      const record = declaredValuesCodec.decode(current ?? saved);
      const values = record.values.map((value) => ({ ...value, isUnconfirmed: true }));
      await restore.record(mounts.system, systemFacts.encode({ type: 'declaredValuesRecorded', ...record, values }));
    }
  }
};
