import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { renderEngineFiles, listEngineRegistrationEdits } from '../../scripts/new-engine.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';

it('each insertion point for a new engine occurs exactly once', () => {
  for (const { path, before } of listEngineRegistrationEdits('greeting'))
    expect([path, readFileSync(join(repositoryRoot, path), 'utf8').split(before).length]).toEqual([path, 2]);
});

it('a new engine has the standard files', () => {
  const paths = [...renderEngineFiles('greeting').keys()];
  for (const file of ['engine.ts', 'apply.ts', 'keys.ts', 'limits.ts', 'engine.test.ts'])
    expect(paths).toContain(`packages/engine-greeting/src/${file}`);
});
