import { readFileSync } from 'node:fs';
import type { Operation } from '@lockstep/contract/engine';
import { RouteTable } from '@lockstep/contract/route-table';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { findEngine, registeredEngines } from '@lockstep/server/apply/mount-engines';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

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
  read('../../../../docs/reference/compatibility.md')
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

/** The writes that OpenBao lacks and that accept an unknown field, by reason. */
const lenientPaths = Object.values({
  'Vault has it': `auth/aws/* auth/github/* auth/oidc/* auth/spiffe/* aws/* spiffe/config spiffe/role/x spiffe/role/x/mintjwt
    pki/keys/generate/x sys/mounts/auth/* sys/plugins/pins/* sys/plugins/reload/* sys/quotas/lease-count/x
    sys/rekey-recovery-key/* sys/renew* sys/revoke* sys/replication/* sys/storage/raft/*`,
  'RFC 8555 defines it': 'pki/*acme/*',
  'a newer agent or node sends it, and stored records determine the access': `sys/hosts/self sys/hosts/self/deliver
    sys/services/x/rollout sys/cluster/admit sys/cluster/gather`,
  'it ends access, which a mistake must not delay': `sys/access-requests/x/deny sys/access-requests/x/end
    sys/containment/contain sys/hosts/groups/x/remove sys/users/x/remove */rotation/taint`,
  'it grants no access': `kv/copy/x kv/move/x kv/rollback/x kv/import/x database/try/x/x database/import/* pki/import/* ssh/import/*
    transit/import/* auth/cert/import/* identity/mfa/method/totp/import pki/config/expiry-events pki/config/rotation
    pki/rotation/activate pki/rotation/start */trust*bundle/report sys/access/* sys/containment/status sys/policies/explain
    sys/revalidate sys/internal/unsupported sys/console/session sys/cluster/adopt-ca sys/cluster/demote sys/cluster/join
    sys/cluster/leave sys/cluster/promote sys/cluster/remove sys/cluster/transfer sys/cluster/upgrade sys/config/cluster-address
    sys/forwarding/* sys/import/* sys/leases/resume sys/quotas/namespace* sys/regions/* sys/seals/x sys/time/*
    sys/external-keys/configs/x/regions/x`,
}).flatMap((paths) => paths.split(/\s+/));

it("each write route of our own rejects unknown fields or has a reason not to, and none of OpenBao's does", () => {
  const { mounts, nodeRoutes } = node.runtime.features;
  const wrong = [
    ...mounts,
    { path: 'sys/', engine: nodeRoutes },
    ...registeredEngines.map((engine) => ({
      engine,
      path: `${engine.class === 'auth' ? 'auth/' : ''}${engine.kind}/`,
    })),
  ].flatMap(({ path: mount, engine }) =>
    engine.routes.flatMap((route) => {
      // A route that takes the whole body checks its keys itself.
      const takesBody = Object.values(route.fields).some(({ type }) => type === 'body');
      const isHint = 'isPathHint' in route && route.isPathHint;
      if (!['write', 'patch'].includes(route.operation) || takesBody || isHint) return [];
      const path = mount + route.path.replaceAll(/:\w+\*?/g, 'x');
      const isLenient =
        endpoints.some((endpoint) => example(endpoint.path) === path) ||
        lenientPaths.some((pattern) => matches(pattern, { ...route, path }));
      return isLenient === (route.rejectsUnknownFields === true) ? [path] : [];
    }),
  );
  expect(wrong).toEqual([]);
});

it("an unknown field is an error in a request that grants access, and a warning on Vault's routes", async () => {
  const write = async (path: string, body = {}): Promise<string> => {
    const { status, text } = await node.call('POST', path, { body });
    return `${status} ${text}`;
  };
  await write('sys/auth/approle', { type: 'approle' });
  expect(await write('auth/approle/role/a', { uses: 1 })).toMatch(/^200 .*unrecognized parameters: \[uses\]/);
  const credentials = [{ hmac: 'ab'.repeat(32), accessor: 'a', created_ms: 1, expires_ms: 0, num_uses: 0, uses: 1 }];
  const refusal = /^400 .*uses\S* is unknown/;
  expect(await write('auth/approle/import/secret-ids/a', { hmac_secret: 'a', credentials })).toMatch(refusal);
  expect(await write('sys/containment/release', { principal: 'a', uses: 1 })).toMatch(refusal);
  expect(await write('sys/cluster/invite?ttl=1m')).toMatch(/^400 .*query parameters/);
});
