import assert from 'node:assert';
import { renderMermaidSVG } from 'beautiful-mermaid';

/** The HTML that pages may use. Other text in angle brackets, such as `<NAME>`, is a placeholder. */
const allowedHtml = /^\s*<(?:!--|\/?(?:a|br|details|img|p|picture|source|sub|summary|sup)[\s/>])/;

/**
 * A markdown-it plugin for pages that are written for GitHub. Without it, Vue would compile their text as a template.
 *
 * @param {Pick<import('vitepress').MarkdownRenderer, 'renderer' | 'utils'>} markdown
 */
export function renderLikeGitHub({ renderer, utils }) {
  const { rules } = renderer;
  rules.html_block = rules.html_inline = (tokens, index) => {
    const { content } = tokens[index];
    // Vite bundles an image only if its relative path starts with a dot.
    return allowedHtml.test(content) ? content.replaceAll(/ src(set)?="(?=\w)/g, '$&./') : utils.escapeHtml(content);
  };
  const renderFence = rules.fence;
  assert(renderFence);
  rules.code_block = rules.fence = (tokens, index, ...rest) =>
    tokens[index].info === 'mermaid' ? renderDiagram(tokens[index].content) : renderFence(tokens, index, ...rest);
  const render = renderer.render.bind(renderer);
  renderer.render = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
}

/** Returns the anchor of a heading, as GitHub derives it. */
export function slugify(/** @type {string} */ heading) {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}

function renderDiagram(/** @type {string} */ source) {
  // The library keeps the quotes of an edge's label, and imports a font from another host.
  const svg = renderMermaidSVG(source.replaceAll(/-- "(.*?)" --/g, '-- $1 --'), { muted: '#555', font: 'Arial' });
  const data = Buffer.from(svg.replaceAll(/@import url\(.*?\);/g, '')).toString('base64');
  return `<p><img alt="Diagram" src="data:image/svg+xml;base64,${data}"></p>`;
}
