import { defineEngine, type Engine } from '@lockstep/contract/engine';
import { type HistoryFact, historyFacts } from './facts.generated.ts';
import { trimDeletions } from './records.ts';

/**
 * Applies the facts of a history mount. `record-history.ts` writes its versions, and `features/workloads/history` has
 * the route.
 */
export const historyEngine: Engine = defineEngine<HistoryFact>({
  kind: 'history',
  description: 'earlier versions of services, policies, groups, owner records and access rules',
  facts: historyFacts,
  routes: [],
  apply: (state, { untilMs }, { timeMs }) => {
    trimDeletions(state, timeMs, { untilMs });
    return undefined;
  },
});
