// Deliberate bug that the power-cut test must detect: the node never fsyncs its Raft log. Unsynced data survives
// SIGKILL but not a power cut.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/core/src/log/level-log-store.ts',
    from: 'await operations.write({ sync: mustSync });',
    to: 'await operations.write({ sync: false });',
  },
]);
