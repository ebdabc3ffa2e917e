import type { ViteUserConfig } from 'vitest/config';

/** `npm run test:system -- install`: too slow for `npm test`, and it needs a registry. */
const config: ViteUserConfig = {
  test: { include: ['test/install/*.test.ts'], testTimeout: 400_000, hookTimeout: 400_000, reporters: 'verbose' },
};
export default config;
