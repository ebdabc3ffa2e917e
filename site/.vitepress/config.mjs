import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { renderLikeGitHub, slugify } from './markdown.mjs';
import { buildSidebar } from './sidebar.mjs';
import { rewriteLinks, writeSources } from './source-links.mjs';

const linkedSources = new Set();

/** @type {import('vitepress').UserConfig} */
export default {
  title: 'Lockstep',
  description: 'Secrets, certificates and short-lived credentials, replicated by Raft',
  head: [['link', { rel: 'icon', href: '/icon.svg' }]],
  srcDir: repositoryRoot,
  srcExclude: ['packages/*/lib/**'],
  // Otherwise VitePress imports every config.ts of the repository.
  additionalConfig: {},
  cacheDir: 'node_modules/.cache',
  rewrites: { 'README.md': 'index.md' },
  // The screenshots follow the system's color scheme, so the site has no switch of its own.
  appearance: 'force-auto',
  // test/site checks the links, so that a draft with a dead link does not stop the build.
  ignoreDeadLinks: true,
  markdown: {
    anchor: { slugify },
    attrs: false,
    component: false,
    emoji: false,
    linkify: false,
    languageAlias: { haproxy: 'ini' },
    config: (markdown) => void markdown.use(renderLikeGitHub).use(rewriteLinks, linkedSources),
  },
  // The search index is one large chunk, which a browser loads at the first search.
  vite: { build: { chunkSizeWarningLimit: 4_000 } },
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'Contents', link: '/docs/README' },
      { text: 'Commands', link: '/docs/reference/cli' },
      { text: 'HTTP API', link: '/docs/reference/api' },
    ],
    sidebar: buildSidebar(),
    search: { provider: 'local' },
  },
  buildEnd({ outDir }) {
    writeSources(linkedSources, outDir);
    cpSync(join(repositoryRoot, 'packages/console/src/icon.svg'), join(outDir, 'icon.svg'));
  },
};
