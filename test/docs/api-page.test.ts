import { isObject } from '@lockstep/contract/fields';
import { listMountTypes } from '../support/mount-types.fixture.ts';
import { openRealNode, type RealNode } from '../support/real-node.fixture.ts';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';

// Checks docs/reference/api.md against a node's OpenAPI document. `npm run generate -- api-docs` regenerates it.
const timeoutMs = 120_000;
let node: RealNode;

beforeAll(async () => {
  node = await openRealNode();
  const enable = async (path: string, type: string): Promise<void> =>
    expect((await node.call('POST', path, { body: { type } })).status, path).toBe(204);
  for (const kind of listMountTypes('secret')) await enable(`sys/mounts/${kind}`, kind);
  for (const kind of listMountTypes('auth')) await enable(`sys/auth/${kind}`, kind);
}, timeoutMs);
afterAll(async () => await node?.close(), timeoutMs);

it('docs/reference/api.md lists every API path', { timeout: timeoutMs }, async () => {
  const { body } = await node.call('GET', 'sys/internal/specs/openapi');
  const paths = Object.entries(isObject(body['paths']) ? body['paths'] : {}).filter(
    ([path]) => !path.startsWith('/secret/') && !path.startsWith('/sys/internal/help'),
  );
  await expect(renderPage(paths)).toMatchFileSnapshot(join(repositoryRoot, 'docs/reference/api.md'));
});

function renderPage(paths: readonly (readonly [string, unknown])[]): string {
  const byMount = Map.groupBy(paths, ([path]) => (/^\/(auth\/[^/]+|[^/]+)\//.exec(path) ?? [])[1] ?? '');
  const sections = [...byMount].map(([mount, rows]) =>
    [`## ${mount}/`, '', '| path | | |', '| --- | --- | --- |', ...rows.flatMap(renderRows)].join('\n'),
  );
  return `# API reference

All paths under \`/v1/\`, with each engine and login method mounted under the name of its kind. Each node also documents the request
fields: \`sys/internal/specs/openapi\` is an OpenAPI document, and \`?help=1\` on any path explains that one.

${sections.join('\n\n')}
`;
}

function renderRows([path, item]: readonly [string, unknown]): readonly string[] {
  return Object.entries(isObject(item) ? item : {}).flatMap(([method, operation]) => {
    if (!isObject(operation)) return [];
    const row = (verb: string, summary: unknown): string =>
      `| \`${path.slice(1)}\` | ${verb} | ${String(summary).replaceAll('|', '\\|')} |`;
    const parameters = Array.isArray(operation['parameters']) ? operation['parameters'].filter(isObject) : [];
    const listings = parameters.filter(({ name, schema }) => /^(list|scan)$/.test(String(name)) && isObject(schema));
    return [
      ...(operation['x-vault-list'] === true ? [] : [row(method.toUpperCase(), operation['summary'])]),
      ...listings.map(({ name, description }) => row(String(name).toUpperCase(), description)),
    ];
  });
}
