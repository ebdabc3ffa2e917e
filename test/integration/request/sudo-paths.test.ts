import { createTokenEngine } from '@lockstep/auth/token/engine';
import type { Engine, Operation } from '@lockstep/contract/engine';
import { createSystemEngine } from '@lockstep/engine-system/engine';
import { policyEngine } from '@lockstep/policy/engine';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { leaseRoutes } from '@lockstep/server/features/api/leases/lease-routes';
import { memberRoutes } from '@lockstep/server/features/cluster/members/member-routes';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { pluginRoutes } from '@lockstep/server/features/api/plugins/plugin-routes';
import { createReloadRoutes } from '@lockstep/server/features/api/plugins/reload-route';
import { capabilityRoutes } from '@lockstep/server/features/api/capabilities/capability-routes';
import { nodeRoutes } from '@lockstep/server/node/routes/node-routes';
import { needsSudo as isSudoRoute } from '@lockstep/server/request/node-route';

/**
 * Vault's root-protected paths, from `x-vault-sudo` in its OpenAPI document and from checks in its handlers. `*`
 * matches any suffix.
 */
const vaultSudoPaths = [
  'auth/token/accessors',
  'auth/token/revoke-orphan',
  'sys/audit',
  'sys/audit/*',
  'sys/auth/*',
  'sys/config/auditing/*',
  'sys/config/cors',
  'sys/config/ui/headers/*',
  'sys/internal/inspect/*',
  'sys/leases',
  'sys/leases/lookup/*',
  'sys/leases/revoke-force/*',
  'sys/leases/revoke-prefix/*',
  'sys/plugins/catalog/*',
  'sys/raw',
  'sys/raw/*',
  'sys/remount',
  'sys/revoke-force/*',
  'sys/revoke-prefix/*',
  'sys/rotate',
  'sys/rotate/config',
  'sys/rotate/keyring*',
  'sys/rotate/root',
  'sys/seal',
  'sys/step-down',
];

/**
 * Additional paths where writes need sudo, because changing members, regions or the cluster's address, or replacing the
 * state, gives control of the cluster.
 */
const lockstepSudoPaths = [
  'sys/cluster/*',
  'sys/config/cluster-address',
  'sys/generate-root*',
  'sys/leases/resume',
  'sys/regions/failback/*',
  'sys/regions/primary',
  'sys/regions/switch',
  'sys/regions/waiver',
  'sys/rekey*',
  'sys/replication/*',
  'sys/rotate/*',
  'sys/seals/*',
  'sys/storage/raft/*',
];
/** Routes that need sudo because they reveal sensitive data. */
const sensitiveRoutes = [
  'list sys/cluster/invites',
  'read sys/diagnostics/bundle/:node',
  'read sys/login-failures',
  'write sys/policies/explain',
  'read sys/rekey/backup',
  'read sys/rotate/root/backup',
  'read sys/rotate/recovery/backup',
  'read sys/rekey/recovery-key-backup',
];

function needsSudo(operation: Operation, path: string): boolean {
  // Append a slash for list requests, because policies match list paths in that form.
  const input = operation === 'list' ? `${path}/` : path;
  if (vaultSudoPaths.some((pattern) => matches(pattern, path) || matches(pattern, input))) return true;
  if (sensitiveRoutes.includes(`${operation} ${path}`)) return true;
  return operation !== 'read' && operation !== 'list' && lockstepSudoPaths.some((pattern) => matches(pattern, path));
}

function matches(pattern: string, path: string): boolean {
  return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : path === pattern;
}

interface Row {
  readonly operation: Operation;
  readonly path: string;
  readonly needsSudo: boolean;
  readonly isPublic: boolean;
}

function listRows(prefix: string, engine: Engine): readonly Row[] {
  return engine.routes.map((row) => ({ ...row, path: `${prefix}${row.path}` }));
}

// Build the route tables without a node. That works because no handler runs in this test.
const rows: readonly Row[] = [
  ...listRows('auth/token/', createTokenEngine({} as Parameters<typeof createTokenEngine>[0])),
  ...listRows('sys/', policyEngine),
  ...listRows('sys/', createSystemEngine([])),
  ...listRows(
    'sys/',
    leaseRoutes({} as Parameters<typeof leaseRoutes>[0], async () => {}),
  ),
  ...listRows('sys/', capabilityRoutes({} as Parameters<typeof capabilityRoutes>[0])),
  ...listRows('sys/', memberRoutes({} as Parameters<typeof memberRoutes>[0])),
  ...listRows(
    'sys/',
    pluginRoutes(
      {} as Parameters<typeof pluginRoutes>[0],
      {} as Parameters<typeof pluginRoutes>[1],
      createReloadRoutes({} as Parameters<typeof createReloadRoutes>[0]),
    ),
  ),
  ...nodeRoutes.routes.map((route) => ({
    operation: route.operation,
    path: `sys/${route.path}`,
    needsSudo: isSudoRoute(route),
    isPublic: route.access === 'public',
  })),
].filter((row) => !row.isPublic);

const guarded: readonly (readonly [Operation, string])[] = [
  ...rows.filter((row) => row.needsSudo).map((row) => [row.operation, row.path] as const),
  // The routes of `sys/audit` cannot be built without a node.
  ['read', 'sys/audit'],
  ['write', 'sys/audit/x'],
  ['delete', 'sys/audit/x'],
];

test.each(rows.map((row) => [row.operation, row.path, row] as const))(
  '%s %s has the expected sudo requirement',
  (...input) => {
    const [operation, path, row] = input;
    expect(row.needsSudo).toBe(needsSudo(operation, path));
  },
);

describe('a token with every capability except sudo', () => {
  let node: TestNode;
  let token: string;
  beforeAll(async () => {
    node = await startTestNode();
    const policy = 'path "*" { capabilities = ["create", "read", "update", "patch", "delete", "list", "scan"] }';
    await node.call('PUT', 'sys/policies/acl/all', { body: { policy } });
    const created = await node.call('POST', 'auth/token/create', { body: { policies: ['all'], ttl: '1h' } });
    token = String((created.body['auth'] as { readonly client_token: string }).client_token);
  });
  afterAll(() => node.close());

  const methods = { read: 'GET', list: 'LIST', scan: 'SCAN', write: 'POST', patch: 'PATCH', delete: 'DELETE' } as const;
  test.each(guarded)('is denied %s %s', async (operation, path) => {
    const concretePath = path.replaceAll(/:\w+\*?/g, 'x');
    const body = operation === 'write' ? { body: {} } : {};
    expect((await node.call(methods[operation], concretePath, { token, ...body })).status).toBe(403);
  });
});
