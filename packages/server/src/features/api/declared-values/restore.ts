import { scanKeys } from '@lockstep/contract/scan-keys';
import { declaredValuesPrefix } from '@lockstep/engine-system/declared-values';
import { declaredValuesCodec, systemFacts } from '@lockstep/engine-system/facts.generated';
import type { RestoreRule } from '../../../request/record-rules.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';

/**
 * A restore keeps some current values, such as passwords, and reverts others. So if an object's hashes were recorded
 * after the snapshot, neither set describes the result. The newer one is kept, as unconfirmed.
 */
export const restoreDeclaredValues: RestoreRule<StateReader> = async ({ runtime }, restore) => {
  if (!restore.isRelated) return;
  for (const { mounts } of restore.scopes) {
    const snapshot = restore.state(mounts.system);
    for await (const key of scanKeys(snapshot, declaredValuesPrefix)) {
      const running = runtime.state(mounts.system);
      const saved = snapshot.get(key);
      const current = running.get(key);
      if (saved === undefined || (current !== undefined && running.version(key) === snapshot.version(key))) continue;
      const record = declaredValuesCodec.decode(current ?? saved);
      const values = record.values.map((value) => ({ ...value, isUnconfirmed: true }));
      await restore.record(mounts.system, systemFacts.encode({ type: 'declaredValuesRecorded', ...record, values }));
    }
  }
};
