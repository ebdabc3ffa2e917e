import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findSuiteStep, systemTests } from '../../scripts/ci/steps.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { getSuiteName } from '../../scripts/test-suites.ts';

const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8');
const rows = [...read('docs/design/security-review.md').matchAll(/^\| (.+) \| (.+) \| (`.+`) \|$/gm)].map(
  ([, name = '', tests = '', steps = '']) => ({ name, tests, steps }),
);

/**
 * Lists the items of the section "Guarantees", each attacker of a threat model, and the title of each other section.
 */
function listGuarantees(section: string): readonly string[] {
  const [title = '', ...lines] = section.split('\n');
  const extract = (pattern: RegExp) => lines.flatMap((line) => pattern.exec(line)?.[1] ?? []);
  if (['Reporting a vulnerability', 'Scope'].includes(title)) return [];
  if (title === 'Guarantees') return extract(/^- \**([^*.]+)/);
  return ['Threat model', 'The agent'].includes(title) ? extract(/^### (.+)/) : [title];
}

function findStep(file: string): string | undefined {
  if (file.endsWith('.test.ts')) return findSuiteStep(getSuiteName(file));
  if (file.startsWith('test/server-simulator/')) return 'server-coverage';
  return Object.keys(systemTests).find((name) => systemTests[name]?.file === file);
}

test('each guarantee in SECURITY.md and its reference pages has one row', () => {
  const sections = ['SECURITY.md', 'docs/reference/security.md'].flatMap((page) => read(page).split('\n## ').slice(1));
  const guarantees = new Set([...sections.flatMap(listGuarantees), 'Public routes']);
  expect(rows.map(({ name }) => name)).toEqual([...guarantees]);
});

test.each(rows)('$name cites existing tests and their steps', ({ tests, steps }) => {
  const links = [...tests.matchAll(/\[(.+?)\]\(\.\.\/\.\.\/(.+?)\)/g)].map(([, text = '', file = '']) => ({
    text,
    file,
  }));
  expect(links.filter(({ text, file }) => !read(file).includes(text))).toEqual([]);
  expect(steps).toBe([...new Set(links.map(({ file }) => `\`${findStep(file)}\``))].join(', '));
});

test('the gate runs every file of a divided suite that the page cites', () => {
  expect(rows.filter(({ steps }) => steps.includes('extended')).map(({ name }) => name)).toEqual([]);
});
