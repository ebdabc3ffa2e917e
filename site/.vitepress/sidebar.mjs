import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { repositoryRoot } from '../../scripts/source-tree.ts';

const readPage = (/** @type {string} */ path) => readFileSync(join(repositoryRoot, path), 'utf8');

/**
 * Derives the sidebar from docs/README.md. Each heading becomes a group with the pages that its list links to. An entry
 * shows the page's title, because a link's text is often part of a sentence.
 */
export function buildSidebar() {
  return readPage('docs/README.md')
    .split(/^#{2,} /m)
    .slice(1)
    .map((section, index) => ({
      text: section.split('\n')[0] ?? '',
      collapsed: index > 0,
      items: listEntries(section),
    }))
    .filter(({ items }) => items.length > 0);
}

function listEntries(/** @type {string} */ section) {
  const list = section.match(/^(?:- |\d+\. | +).*/gm)?.join('\n') ?? '';
  const pages = [...list.matchAll(/\]\(([^):]+\.md)[)#]/g)].map(([, link = '']) => posix.join('docs', link));
  return [...new Set(pages)].map((page) => ({
    text: /^# (.*)/m.exec(readPage(page))?.[1]?.replaceAll('`', '') ?? page,
    link: `/${page}`,
  }));
}
