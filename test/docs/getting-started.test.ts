import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { followGuides, packageCaches, readGuides } from './getting-started.fixture.ts';
import { docCommandEnv, extractShellScript } from './page-commands.ts';

/** Matches each line with a concept that a team does not need. */
const advancedTerm = /^.*(polic(y|ies)|\bentit(y|ies)|owner record|access rule|\bmounts?\b|workload|spiffe).*$/gim;

test('the guides in docs/start work in order, and print their samples', async () => {
  const pages = readGuides(repositoryRoot);
  expect(pages).toHaveLength(readdirSync(join(repositoryRoot, 'docs/start')).length);
  const [installation = '', steps = ''] = pages.join('').split('## 2. Start a node');
  expect(steps).toContain('## Clean up');
  using home = mkdtempDisposableSync(join(tmpdir(), 'lockstep-install-user-'));
  await promisify(execFile)('bash', ['-c', extractShellScript(installation.replaceAll('/home/you', home.path))], {
    cwd: repositoryRoot,
    // This suite has no network, and pnpm would wait for the registry to verify the build's shortened lock file.
    env: { ...packageCaches, ...process.env, HOME: home.path, pnpm_config_offline: 'true' },
  });
  // The remaining steps have no network, so the application gets its driver from the checkout.
  const linkDriver = `mkdir node_modules; ln -s '${repositoryRoot}/node_modules/pg' node_modules`;
  const path = `${home.path}/.local/bin:${docCommandEnv.PATH}`;
  const output = await followGuides(repositoryRoot, steps.replace(/^npm install$/m, linkDriver), path);

  // The first two pages end where the third starts PostgreSQL.
  const transcripts = output.slice(0, output.indexOf('PostgreSQL listens'));
  expect(transcripts).toMatch(/Created dev, staging and production.*Who can.*Removed mia from shop/s);
  expect(transcripts.match(advancedTerm)).toBeNull();
  const linkTarget = /\]\(.*?\)/g;
  expect(pages.slice(0, 3).join('').replaceAll(linkTarget, ']').match(advancedTerm)).toBeNull();
});
