import { isObject } from '@lockstep/contract/fields';
import type { RuntimeFeatures } from '@lockstep/server/request/runtime-features';
import { listMountTypes } from '../support/mount-types.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { listOperations, renderApiPages, renderSudoPaths } from './api-pages.ts';
import { renderPublicRoutes } from './public-routes.ts';

// Checks the files that derive from a node's routes. `npm run generate -- api-docs` regenerates them.
let node: TestNode;
let features: RuntimeFeatures;

beforeAll(async () => {
  node = await startTestNode();
  ({ features } = node.runtime);
  const enable = async (path: string, type: string): Promise<void> =>
    expect((await node.call('POST', path, { body: { type } })).status, path).toBe(204);
  for (const kind of listMountTypes('secret')) await enable(`sys/mounts/${kind}`, kind);
  for (const kind of listMountTypes('auth')) await enable(`sys/auth/${kind}`, kind);
});
afterAll(async () => await node?.close());

it('the API reference and the list of sudo paths are current (npm run generate -- api-docs)', async () => {
  const { body } = await node.call('GET', 'sys/internal/specs/openapi');
  const paths = Object.entries(isObject(body['paths']) ? body['paths'] : {}).filter(
    ([path]) => !path.startsWith('/secret/') && !path.startsWith('/sys/internal/help'),
  );
  const operations = paths.flatMap(([path, item]) => listOperations(path.slice(1), item));
  const pages = renderApiPages(operations);
  for (const [file, text] of pages)
    await expect(text).toMatchFileSnapshot(join(repositoryRoot, 'docs/reference', file));
  await expect(renderSudoPaths(operations)).toMatchFileSnapshot(
    join(repositoryRoot, 'packages/cli/src/connection/sudo-paths.generated.ts'),
  );
  const files = readdirSync(join(repositoryRoot, 'docs/reference/api'));
  expect(
    files.filter((file) => !pages.has(`api/${file}`)),
    'pages of removed engines',
  ).toEqual([]);
});

it('the reference lists every route that needs no token (npm run generate -- api-docs)', async () => {
  const file = join(repositoryRoot, 'docs/reference/public-routes.md');
  const parts = readFileSync(file, 'utf8').split(/^\| mount \| routes \|(?:\n\|.*)*/m);
  expect(parts).toHaveLength(2);
  await expect(parts.join(renderPublicRoutes(features))).toMatchFileSnapshot(file);
});
