import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { expect, test } from 'vitest';
import { toConsoleCallbackUrl } from './form-post.ts';

test.each(['', '\n/oidc/callback'])('does not take cubic time for a redirect URI that ends with %j', (end) => {
  const startMs = readOwnThreadCpuMs();
  toConsoleCallbackUrl(`http://a${'/v1'.repeat(700)}${'/auth'.repeat(800)}${end}`);
  expect(readOwnThreadCpuMs() - startMs).toBeLessThan(200);
});
