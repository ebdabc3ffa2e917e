import { parseFields } from '@lockstep/contract/fields';
import type { NamespaceId } from '@lockstep/contract/ids';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { readAuditDevices } from '@lockstep/engine-system/audit/records';
import { findLocalSealsUsedByCluster } from '@lockstep/seal/open-root-key';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { MemberQueries } from '../../background/member-queries.ts';
import { cacheSealCheck, testSeals } from '../../features/cluster/seals/region-seals.ts';
import { checkSealKey } from '../../features/cluster/seals/rewrap.ts';
import { readLastSnapshotSave } from '../../features/cluster/snapshots/last-save.ts';
import { memberDiagnosticsTimeoutMs } from '../../limits.ts';
import { canServeReads, type DiagnosticQueries, type NodeContext } from '../node-context.ts';
import { matchNodeRoute } from './node-routes.ts';

/** The node-local routes whose responses go into a support bundle. Their handlers must not use the call. */
const bundledPaths = [
  'sys/health',
  'sys/leader',
  'sys/seal-status',
  'sys/seals',
  'sys/config/state/sanitized',
  'sys/host-info',
  'sys/loggers',
  'sys/monitor/recent',
  'sys/metrics',
];

/** Serves this node's diagnostic data to the other members. `getNode` is not called before the first query. */
export function defineDiagnosticQueries(
  { memberQueries, consensus }: Pick<NodeContext, 'consensus'> & { readonly memberQueries: MemberQueries },
  getNode: () => NodeContext,
): DiagnosticQueries {
  const common = { timeoutMs: memberDiagnosticsTimeoutMs };
  let sealTest: SealTest | undefined;
  return {
    status: memberQueries.define(consensus, {
      ...common,
      topic: 'status',
      handle: () => readStatus(getNode(), (sealTest ??= cacheSealCheck(getNode().sealController, testAutoSeals))),
    }),
    bundle: memberQueries.define(consensus, { ...common, topic: 'bundle', handle: () => readBundle(getNode()) }),
    loginFailures: memberQueries.define(consensus, {
      ...common,
      topic: 'login-failures',
      handle: ({ namespace }: { readonly namespace: NamespaceId }) => ({
        kind: 'failures' as const,
        failures: getNode().runtime.loginFailures.listRecent(namespace),
      }),
    }),
  };
}

type SealTest = (names: readonly string[]) => Promise<JsonObject>;

async function readStatus(
  node: NodeContext,
  sealTest: SealTest,
): Promise<{ readonly kind: 'status'; readonly status: JsonObject }> {
  const status = {
    seals: await readOwnRoute(node, 'sys/seals'),
    ...(await sealTest([])),
    audit_devices: listAuditDevices(node),
    audit_write_ms: node.auditLatency.getRecentMs(performance.now()) ?? null,
    certificates: [...node.certificates].map(({ status: { transport, notBeforeMs, expiresMs, reloadError = '' } }) => ({
      transport,
      not_before: new Date(notBeforeMs).toISOString(),
      expires: new Date(expiresMs).toISOString(),
      reload_error: reloadError,
    })),
    failing_jobs: node.runtime.jobFailures.list(),
    seconds_since_shedding: node.metrics.secondsSinceShedding ?? null,
    last_snapshot: (await readLastSnapshotSave(node.config.dataDirectory)) ?? null,
    // Read last, because it has the node's time.
    health: await readOwnRoute(node, 'sys/health'),
  };
  return { kind: 'status', status };
}

/** Has each of the node's auto-unseal providers decrypt the root key, as a restart would. */
async function testAutoSeals(local: Parameters<typeof testSeals>[0]): Promise<JsonObject> {
  const seals = local.configuration?.seals ?? [];
  const results = await Promise.all(
    findLocalSealsUsedByCluster({ seals }, local.autoSeals).map(async ({ seal: { name } }) => {
      const [error, key] = await Promise.all([testSeals(local, [name]), checkSealKey(local, name)]);
      return { name, error, key };
    }),
  );
  return {
    working_seals: results.filter(({ error }) => error === '').map(({ name }) => name),
    seal_keys: results.flatMap(({ name, key }) => (key === undefined ? [] : [{ name, ...key }])),
    seal_errors: results.map(({ error }) => error).filter((error) => error !== ''),
  };
}

async function readBundle(node: NodeContext): Promise<{ readonly kind: 'bundle'; readonly responses: JsonObject }> {
  const responses = await Promise.all(bundledPaths.map(async (path) => [path, await readOwnRoute(node, path)]));
  return { kind: 'bundle', responses: { ...Object.fromEntries(responses), 'sys/audit': listAuditDevices(node) } };
}

/** Returns the data or text with which a node-local route responds to a read without parameters. */
async function readOwnRoute(node: NodeContext, path: string): Promise<Json> {
  const route = matchNodeRoute({ operation: 'read', path })?.route;
  if (route === undefined) throw new Error(`invariant broken: ${path} is not a node-local route`);
  const reply = await route.handle(node, parseFields(route.fields, {}).values as never, undefined as never);
  if ('kind' in reply) return reply.kind === 'flat' ? reply.body : null;
  return reply.raw === undefined ? (reply.data ?? null) : Buffer.from(reply.raw.body).toString();
}

/** Lists the devices like `sys/audit`, but without their options, which may be sensitive. */
function listAuditDevices(node: NodeContext): JsonObject {
  const enabled = canServeReads(node) ? readAuditDevices(node.runtime.state(rootNamespaceMounts.audit)) : [];
  return Object.fromEntries([
    ...node.config.audit.map(({ name = 'file', type }) => [`${name}/`, { type, local: false }]),
    ...enabled.map(({ name, kind, isLocal }) => [`${name}/`, { type: kind, local: isLocal }]),
  ]);
}
