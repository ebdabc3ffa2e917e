// A build of the node that answers from what it has applied, without asking whether that is the newest. The trials must tell.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/server/src/request/host.ts',
    from: 'async confirmRead(deadline: number): Promise<TimeMs> {',
    to: 'async confirmRead(deadline: number): Promise<TimeMs> { return TimeMs(Date.now());',
  },
]);
