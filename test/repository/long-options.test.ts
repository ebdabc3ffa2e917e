// The CLI also accepts Vault's `-flag`, but its help prints `--flag`, and so does everything else that users read.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isTestFile, listFilesByExtension, repositoryRoot } from '../../scripts/source-tree.ts';

const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8');
const reference = 'docs/reference/cli.md';
const options = new Set(read(reference).match(/(?<=-)-[a-z][a-z\d-]+/g));
const programs = /(?<![\w./-]|import )(?:lockstep|vault|bao|openssl|go|keytool|find|terraform)(?= )/g;

/** Returns the CLI's long options that have one dash in a line, other than those in another program's command. */
function findSingleDashOptions(line: string): readonly string[] {
  return [...line.matchAll(/(?<=[ `]|\[['"]|, ')-[a-z][a-z\d-]+(?!\w|\.\w)/g)].flatMap(({ 0: option, index }) => {
    const command = line.slice(line.lastIndexOf('`', index) + 1, index).replaceAll(/\$\([^()]*\)/g, '');
    return options.has(option) && (command.match(programs)?.at(-1) ?? 'lockstep') === 'lockstep' ? [option] : [];
  });
}

it.each([
  ['lockstep apply -f a.yaml -yes --prune', ['-yes']],
  ['`vault read -field=a` is like `-format`.', ['-format']],
  ['vault read -field=a b | lockstep write -force c', ['-force']],
  ['path.slice(0, -name.length)', []],
])('finds the long options with one dash in: %s', (line, expected) => {
  expect(findSingleDashOptions(line)).toEqual(expected);
});

it('writes long options with two dashes in pages, messages and examples', () => {
  const extensions = ['.md', '.ts', '.tsx', '.yaml', '.service', '.sh', '.txt'];
  const paths = listFilesByExtension(extensions, ['docs', 'packages', 'deploy', 'examples']);
  const found = ['README.md', 'SECURITY.md', ...paths]
    .filter((path) => path !== reference && !isTestFile(path))
    .flatMap((path) =>
      read(path)
        .split(/(?<!\\)\n/)
        .flatMap((line) => findSingleDashOptions(line).map((option) => `${path}: ${option} in ${line.trim()}`)),
    );
  expect(found).toEqual([]);
});
