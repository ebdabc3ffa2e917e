// Builds the console as one page, one script, one style sheet and two fonts, with no external resources.
import { defineConfig } from 'vite';

export default defineConfig({
  // Relative URLs let a gateway serve the node below a path.
  base: './',
  build: { outDir: 'dist/site', emptyOutDir: true, assetsInlineLimit: 0, target: 'es2022', modulePreload: false },
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
});
