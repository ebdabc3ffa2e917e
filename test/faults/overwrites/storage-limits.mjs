// The node scrubs continuously. Its plaintext cache is small, because a cached value hides what the store returns.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  { module: '/storage/src/state-scrubber.ts', from: 'scrubInitialDelayMs = 600_000', to: 'scrubInitialDelayMs = 0' },
  { module: '/storage/src/state-scrubber.ts', from: 'scrubIntervalMs = 6 * 3_600_000', to: 'scrubIntervalMs = 0' },
  {
    module: '/storage/src/limits.ts',
    from: 'plaintextCacheBytesMax: number = 64 * MiB',
    to: 'plaintextCacheBytesMax = MiB',
  },
  // Backups advance with the writes, which can be very slow on a busy machine.
  { module: '/storage/src/limits.ts', from: 'viewStallTimeoutMs = 60_000', to: 'viewStallTimeoutMs = 600_000' },
]);
