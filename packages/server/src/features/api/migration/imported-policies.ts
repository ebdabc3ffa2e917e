import { readImportRecord } from '@lockstep/engine-system/import-records';
import { hasPolicy } from '@lockstep/policy/read-policy';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { rootScope } from '../../../request/scope.ts';

/** This cluster's counterpart of a policy of the source Vault. */
export interface LocalPolicy {
  readonly name: string;
  /** `deleted` if the policy was imported and then deleted here, and `missing` if it was never imported. */
  readonly status: 'present' | 'deleted' | 'missing';
}

/** Finds the policy that a token of the source Vault gets here for one of its policy names. */
export function findLocalPolicy(runtime: Pick<StateReader, 'state'>, sourceName: string): LocalPolicy {
  const readRecord = (name: string) =>
    readImportRecord(runtime.state(rootScope.mounts.system), `sys/policies/acl/${name}`);
  const name = readRecord(sourceName)?.localName || sourceName;
  if (hasPolicy(runtime.state(rootScope.mounts.policy), name)) return { name, status: 'present' };
  return { name, status: readRecord(name)?.state === 'imported' ? 'deleted' : 'missing' };
}
