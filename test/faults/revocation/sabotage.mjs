// Deliberate bug that the revocation test must detect: the node serves reads from local state without ReadIndex.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/server/src/request/host.ts',
    from: 'async confirmRead(deadline: number): Promise<TimeMs> {',
    to: 'async confirmRead(deadline: number): Promise<TimeMs> { return TimeMs(Date.now());',
  },
]);
