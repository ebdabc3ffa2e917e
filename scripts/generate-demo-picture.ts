// `npm run generate -- demo-picture` runs the demo, and writes its output to the README's picture.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from './source-tree.ts';

const file = 'docs/images/demo.svg';
const lineHeight = 20;

const output = execFileSync(process.execPath, ['examples/demo/main.ts'], { cwd: repositoryRoot, encoding: 'utf8' });
// The first two paragraphs are the progress and the results.
const lines = ['$ npm run demo', ...output.split('\n\n').slice(0, 2).join('\n\n').split('\n')];
const rows = lines.map((line, at) => {
  const text = line.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  const color = /killed|lost/.test(line) ? '#f2cc60' : '#e6edf3';
  return `<text x="20" y="${(at + 1.5) * lineHeight}" fill="${color}" xml:space="preserve">${text}</text>`;
});
writeFileSync(
  join(repositoryRoot, file),
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 840 ${(lines.length + 1.5) * lineHeight}" font-family="Menlo, Consolas, monospace" font-size="14">
<rect width="100%" height="100%" rx="8" fill="#161b22"/>
${rows.join('\n')}
</svg>
`,
);
console.log(`wrote ${file}`);
