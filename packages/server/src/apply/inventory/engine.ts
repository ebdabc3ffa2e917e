import { defineEngine, type Engine } from '@lockstep/contract/engine';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../transaction.ts';
import { applyUsesFact } from './apply.ts';
import { type UsesFact, usesFacts } from './facts.generated.ts';

/** Stores who used which path. It has no routes; see features/access/inventory/feature.ts. */
export const usesEngine: Engine = defineEngine({
  kind: 'uses',
  description: 'the record of uses',
  facts: usesFacts,
  apply: applyUsesFact,
  routes: [],
});

export function toUsesFactRecord(factVersion: number, fact: UsesFact): FactRecord {
  return { mount: clusterMounts.uses, factVersion, fact: usesFacts.encode(fact) };
}
