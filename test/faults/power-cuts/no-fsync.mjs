// Deliberate bug that the power-cut test must detect: the node never syncs its log, which survives SIGKILL but not a
// power cut. Nodes usually detect the loss themselves, because they record the last synced index in a separate file.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/core/src/log/level-log-store.ts',
    from: 'await operations.write({ sync: mustSync });',
    to: 'await operations.write({ sync: false });',
  },
]);
