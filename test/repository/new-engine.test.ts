import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { newEngineFiles, newEngineInsertions } from '../../scripts/new-engine.ts';
import { root } from '../../scripts/source-tree.ts';

it('each insertion point for a new engine occurs exactly once', () => {
  for (const { path, before } of newEngineInsertions('greeting'))
    expect([path, readFileSync(join(root, path), 'utf8').split(before).length]).toEqual([path, 2]);
});

it('a new engine has the standard files', () => {
  const paths = [...newEngineFiles('greeting').keys()];
  for (const file of ['engine.ts', 'apply.ts', 'keys.ts', 'limits.ts', 'engine.test.ts'])
    expect(paths).toContain(`packages/engine-greeting/src/${file}`);
});
