import type { NodeStartOptions } from '../../support/cluster/test-node.ts';

/** Starts a node as this build, or as the simulated next release. */
export const builds: Readonly<Record<'old' | 'new', NodeStartOptions>> = {
  old: { nodeArguments: [] },
  new: {
    nodeArguments: ['--import', new URL('../../integration/upgrade/newer-build.fixture.ts', import.meta.url).href],
  },
};
