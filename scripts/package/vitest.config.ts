import { defineConfig } from 'vitest/config';

/** `npm run check-install`: too slow for `npm test`, and it needs a registry. */
export default defineConfig({
  test: { include: ['scripts/package/*.test.ts'], testTimeout: 400_000, hookTimeout: 400_000, reporters: 'verbose' },
});
