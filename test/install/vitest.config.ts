import type { ViteUserConfig } from 'vitest/config';

/** `npm run check-install`: too slow for `npm test`, and it needs a registry. */
const config: ViteUserConfig = {
  test: { include: ['scripts/package/*.test.ts'], testTimeout: 400_000, hookTimeout: 400_000, reporters: 'verbose' },
};
export default config;
