// The node scrubs continuously. Its plaintext cache is small, because a cached value hides what the store returns.
import { patchSources } from '../../support/patch-sources.ts';

const module = '/packages/storage/src/limits.ts';

patchSources([
  { module, from: 'scrubInitialDelayMs = 600_000', to: 'scrubInitialDelayMs = 0' },
  { module, from: 'scrubIntervalMs: number = 6 * 3_600_000', to: 'scrubIntervalMs = 0' },
  { module, from: 'plaintextCacheBytesMax: number = 64 * MiB', to: 'plaintextCacheBytesMax = MiB' },
  // Backups advance with the writes, which can be very slow on a busy machine.
  { module, from: 'viewStallTimeoutMs = 60_000', to: 'viewStallTimeoutMs = 600_000' },
]);
