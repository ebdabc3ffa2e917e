import assert from 'node:assert';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { listFilesByExtension, repositoryRoot } from '../../scripts/source-tree.ts';

/**
 * A markdown-it plugin that points each relative link at a page of the site, or else at a copy of the source file.
 * It adds the paths of those files to the set `sources`.
 *
 * @param {Pick<import('vitepress').MarkdownRenderer, 'renderer'>} markdown
 * @param {Set<string>} sources
 */
export function rewriteLinks({ renderer: { rules } }, sources) {
  const renderLink = rules.link_open;
  assert(renderLink);
  rules.link_open = (tokens, index, ...rest) => {
    const token = tokens[index];
    const [, { relativePath }] = rest;
    const [, link, anchor] = /^([^#:]+)(#.*|)$/.exec(token.attrGet('href') ?? '') ?? [];
    if (link === undefined) return renderLink(tokens, index, ...rest);
    const target = posix.join(posix.dirname(relativePath), link).replace(/\/$/, '');
    const path = existsSync(join(repositoryRoot, target, 'README.md')) ? posix.join(target, 'README.md') : target;
    if (path.endsWith('.md')) {
      token.attrSet('href', `/${path === 'README.md' ? '' : path}${anchor}`);
      return renderLink(tokens, index, ...rest);
    }
    sources.add(path);
    return `<a href="${getSourceUrl(path)}" target="_self">`;
  };
}

/** Copies each source file into the site. A folder becomes the list of its files. */
export function writeSources(/** @type {Set<string>} */ sources, /** @type {string} */ outDir) {
  for (const path of sources) {
    const from = join(repositoryRoot, path);
    const to = join(outDir, getSourceUrl(path));
    const content = statSync(from).isFile() ? readFileSync(from) : listFilesByExtension([''], [path]).join('\n');
    mkdirSync(dirname(to), { recursive: true });
    // The byte order mark selects UTF-8, whatever headers the web server sends.
    writeFileSync(to, to.endsWith('.txt') ? `\uFEFF${content.toString()}` : content);
  }
}

/** A browser shows a `.txt` file, but would download a `.ts` or `.proto` file. */
function getSourceUrl(/** @type {string} */ path) {
  return `/source/${path}${/\.(png|svg)$/.test(path) ? '' : '.txt'}`;
}
