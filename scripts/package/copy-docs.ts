import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { repositoryRoot } from '../source-tree.ts';

const included = [
  ':(glob)*.md',
  'docs',
  'deploy',
  'examples/orders',
  'examples/python',
  'packages/client/README.md',
  'packages/database-plugin/README.md',
];

/**
 * Copies the documentation and the deployment files into `folder`. A link to a file that `folder` lacks becomes text.
 */
export function copyDocs(folder: string): void {
  const output = execFileSync('git', ['ls-files', ...included], { cwd: repositoryRoot, encoding: 'utf8' });
  const files = output.trim().split('\n');
  for (const file of files) cpSync(realpathSync(join(repositoryRoot, file)), join(folder, file));
  for (const page of files.filter((file) => file.endsWith('.md'))) {
    const text = readFileSync(join(folder, page), 'utf8').replaceAll(
      /\[([^\]]+)\]\(([^\s)#:]+)(?:#[^)]*)?\)/g,
      (link, label: string, target: string) => {
        const path = posix.join(posix.dirname(page), target);
        const isOmitted = !existsSync(join(folder, path)) && existsSync(join(repositoryRoot, path));
        return isOmitted ? `${label} (\`${path}\` in the source repository)` : link;
      },
    );
    writeFileSync(join(folder, page), text);
  }
}
