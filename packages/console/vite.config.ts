// Builds the console as one page, one script, one style sheet and two fonts, with no external resources.
import { defineConfig } from 'vite';

export default defineConfig({
  base: '/ui/',
  build: { outDir: 'dist/site', emptyOutDir: true, assetsInlineLimit: 0, target: 'es2022', modulePreload: false },
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
});
