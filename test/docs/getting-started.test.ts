import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { followGuides, packageCaches, readGuides } from './getting-started.fixture.ts';
import { docCommandEnv, extractShellScript } from './page-commands.ts';

test('the guides in docs/start work in order, and print their samples', async () => {
  const pages = readGuides(repositoryRoot);
  expect(pages).toHaveLength(readdirSync(join(repositoryRoot, 'docs/start')).length);
  const [installation = '', steps = ''] = pages.join('').split('## 2. Start a node');
  expect(steps).toContain('## Clean up');
  using home = mkdtempDisposableSync(join(tmpdir(), 'lockstep-install-user-'));
  await promisify(execFile)('bash', ['-c', extractShellScript(installation.replaceAll('/home/you', home.path))], {
    cwd: repositoryRoot,
    env: { ...packageCaches, ...process.env, HOME: home.path },
  });
  // The remaining steps have no network, so the application gets its driver from the checkout.
  const linkDriver = `mkdir node_modules; ln -s '${repositoryRoot}/node_modules/pg' node_modules`;
  const path = `${home.path}/.local/bin:${docCommandEnv.PATH}`;
  await followGuides(repositoryRoot, steps.replace(/^npm install$/m, linkDriver), path);
});
