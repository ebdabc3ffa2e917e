import { readFileSync } from 'node:fs';
import type { Operation } from '@lockstep/contract/engine';
import { RouteTable } from '@lockstep/contract/route-table';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { findEngine } from '@lockstep/server/apply/mount-engines';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

interface Endpoint {
  readonly operation: Operation;
  readonly path: string;
}

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');
const methods = { read: 'GET', list: 'LIST', scan: 'SCAN', write: 'POST', patch: 'PATCH', delete: 'DELETE' } as const;
const formatEndpoint = ({ operation, path }: Endpoint): string => `${operation} ${path}`;
const example = (path: string): string => path.replaceAll(/\{\w+\}/g, 'x');
const isBuiltIn = ({ path }: Endpoint): boolean => /^(sys|identity|cubbyhole|auth\/token)\//.test(path);

const endpoints: readonly Endpoint[] = read('./testdata/openbao-paths.txt')
  .split('\n')
  .filter((line) => !line.startsWith('#'))
  .flatMap((line) => {
    const [path = '', ...operations] = line.split(' ');
    return operations.map((operation) => ({ operation: operation as Operation, path }));
  });

/**
 * The "Absent paths" section of the compatibility page. Its table lists unsupported endpoints as `[operation ]path`,
 * where `*` matches any text.
 */
const table =
  read('../../../docs/reference/compatibility.md')
    .split('\n## ')
    .find((part) => part.startsWith('Absent paths')) ?? '';
const absent = [...table.matchAll(/^\| `(.+?)` \| \w.+ \|$/gm)].flatMap(([, cell = '']) => cell.split('`, `'));

function matches(pattern: string, endpoint: Endpoint): boolean {
  const source = pattern.replaceAll(/[.{}]/g, '\\$&').replaceAll('*', '.*');
  return new RegExp(`(^| )${source}$`).test(formatEndpoint(endpoint));
}
const isListed = (endpoint: Endpoint): boolean => absent.some((pattern) => matches(pattern, endpoint));

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(async () => await node?.close());

async function listUnrouted(): Promise<readonly Endpoint[]> {
  const formatRequest = ({ operation, path }: Endpoint): string =>
    `${operation} system ${example(path).replace(/^(auth\/)?[^/]+\//, '$& ')}`;
  const { body } = await node.call('POST', 'sys/internal/unsupported', {
    body: { requests: endpoints.filter(isBuiltIn).map(formatRequest) },
  });
  const { requests } = body['data'] as { readonly requests: readonly string[] };
  return endpoints.filter((item) => (isBuiltIn(item) ? requests.includes(formatRequest(item)) : !isInEngine(item)));
}

function isInEngine({ operation, path }: Endpoint): boolean {
  const [, auth, kind = '', rest = ''] = /^(auth\/)?([^/]+)\/(.*)$/.exec(example(path)) ?? [];
  const routes = findEngine({ class: auth === undefined ? 'secret' : 'auth', kind })?.routes ?? [];
  return new RouteTable(routes.filter((route) => !route.isPathHint)).find(operation, rest).kind === 'found';
}

it("docs/reference/compatibility.md lists exactly those of OpenBao's operations that are not routed", async () => {
  expect(endpoints.length).toBeGreaterThan(800);
  expect(endpoints.filter(isListed).map(formatEndpoint)).toEqual((await listUnrouted()).map(formatEndpoint));
});

it('every absent path is one that OpenBao has', () => {
  expect(absent.filter((pattern) => !endpoints.some((item) => matches(pattern, item)))).toEqual([]);
});

it('an absent path returns the same error as a Vault without the feature', async () => {
  for (const pattern of absent) {
    const endpoint = endpoints.filter(isBuiltIn).find((item) => matches(pattern, item));
    if (endpoint === undefined) continue;
    const { status, body } = await node.call(
      methods[endpoint.operation],
      example(endpoint.path),
      endpoint.operation === 'patch' ? { body: {}, headers: { 'content-type': 'application/merge-patch+json' } } : {},
    );
    expect(`${status} ${String(body['errors'])}`, pattern).toMatch(/^(404 unsupported path|405 unsupported operation)/);
  }
});
