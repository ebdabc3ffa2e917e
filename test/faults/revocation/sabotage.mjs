// Deliberate bug that the revocation test must detect: the node serves reads from local state without ReadIndex.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/server/src/request/runtime/runtime.ts',
    from: 'confirmRead(deadline: number): Promise<TimeMs> {',
    to: 'confirmRead(deadline: number): Promise<TimeMs> { return Promise.resolve(Date.now());',
  },
]);
