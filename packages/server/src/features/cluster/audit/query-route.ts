import { auditOutcomes } from '@lockstep/audit/query-trail';
import type { Call, Reply, Route } from '@lockstep/contract/engine';
import { queryTimeRule, tryParseQueryTime } from '@lockstep/audit/query-time';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, textField } from '@lockstep/contract/fields';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { createBuiltInRouteFactory } from '@lockstep/contract/built-in-route';
import type { AuditFact } from '@lockstep/engine-system/audit/facts.generated';
import { tenantAuditSearchesMax } from '../../../limits.ts';
import type { MountRouter } from '../../../request/runtime-interfaces.ts';
import { resolveKvPath } from '../../../request/routing/kv-path.ts';
import { descendByPath } from '../../../request/routing/resolve-scope.ts';
import { getCallScope, getTenantId } from '../../../request/scope.ts';
import type { ClusterAuditSearch } from './cluster-search.ts';
import type { AuditFileSearchParams } from './search-audit.ts';

/** Maximum number of results per page of an audit log search. Each result is about 1 kB. */
const auditSearchPageSizeMax = 200;
const auditSearchPageSizeDefault = 50;
/** Maximum concurrent audit searches of a top-level namespace and its descendants. */
const auditSearchesPerTenantMax = 2;

const route = createBuiltInRouteFactory<AuditFact>();

const fields = {
  namespace: textField({
    description: "Path of a namespace below the request's; its descendants match too, except those of root",
  }),
  path: textField({
    description: 'Pattern for the path: + matches one segment, a trailing * matches anything; a KV path may omit data/',
  }),
  operation: textField({
    description: 'Operation of the request; write matches create and update',
    oneOf: ['create', 'read', 'update', 'write', 'patch', 'delete', 'list', 'scan'],
  }),
  accessor: textField({ description: "A token's accessor, or in the root namespace its fingerprint" }),
  entity_id: textField({ description: 'The entity that the token belongs to' }),
  display_name: textField({ description: 'Display name of the token' }),
  role: textField({ description: 'Role of the token or the login' }),
  user: textField({ description: 'User of the token or the login' }),
  spiffe_id: textField({ description: 'SPIFFE ID with which the client logged in' }),
  host: textField({
    description: "Name of the host on which a service ran, or of the entity that minted the client's SVID",
  }),
  outcome: textField({ description: 'Outcome of the request', oneOf: auditOutcomes }),
  remote_address: textField({ description: "The client's IP address, or a CIDR block", max: 64 }),
  request_id: textField({ description: 'ID of the request, as in its response', max: 64 }),
  since: textField({ description: 'Start time: a date, a timestamp with time zone, or an age such as 24h', max: 64 }),
  until: textField({ description: 'End time (exclusive), in the same formats as since', max: 64 }),
  limit: integerField({
    description: 'Maximum number of requests per page',
    default: auditSearchPageSizeDefault,
    min: 1,
    max: auditSearchPageSizeMax,
  }),
  after: textField({ description: 'Value of next from the previous page' }),
  node: textField({ description: 'Name or id of the only node to search; defaults to all nodes', max: 128 }),
  device: textField({ description: "File audit device to search; defaults to each node's first", max: 128 }),
} as const;

/**
 * Creates the `sys/audit-query` route, which searches one file audit device on each node.
 * Outside the root namespace, it returns only the requests in that namespace and its descendants, without HMACs.
 */
export function createAuditQueryRoute(search: ClusterAuditSearch, resolvePath: AuditPathResolver): Route<AuditFact> {
  /** The top-level namespace of each running search outside the root namespace. */
  const tenants: NamespaceId[] = [];
  return route.harmless({
    operation: 'read',
    path: 'audit-query',
    summary: 'Search the audit logs of all nodes, newest first',
    needsSudo: true,
    isNamespaced: true,
    fields,
    handle: async (call, input) => {
      const node = emptyToUndefined(input.node);
      const device = emptyToUndefined(input.device);
      const query = buildQuery(call, input);
      const apiPath = query.path && resolvePath(call, query.namespace ?? '', query.path);
      const { path } = query;
      const paths = [...new Set([apiPath, path])].filter((one) => one !== undefined);
      const run = async (filters: Query): Promise<Reply> => {
        const reply = await search(call, { node, device, query: filters });
        return { ...reply, data: { ...reply.data, paths } };
      };
      if (call.namespace.id === rootNamespace) return { reply: await run(query) };
      const restricted = restrictToNamespace(call, query);
      const tenant = getTenantId(call.namespace);
      if (
        tenants.length >= tenantAuditSearchesMax ||
        tenants.filter((id) => id === tenant).length >= auditSearchesPerTenantMax
      )
        throw new LockstepError('rate-limited', 'too many audit searches are in progress: try again shortly');
      tenants.push(tenant);
      try {
        return { reply: await run(restricted) };
      } finally {
        tenants.splice(tenants.indexOf(tenant), 1);
      }
    },
  });
}

/** Adds `data/` to the short form of a KV path or pattern. `namespace` is relative to the call's. */
export type AuditPathResolver = (call: Call, namespace: string, path: string) => string;

export function createAuditPathResolver(runtime: MountRouter): AuditPathResolver {
  return (call, namespace, given) => {
    const searched = descendByPath(runtime, getCallScope(call), namespace.replace(/^\/+/, '')).scope;
    const { scope, path } = descendByPath(runtime, searched, given);
    const { apiPath, secret } = resolveKvPath(runtime, scope, path);
    // These patterns already match `data/`.
    if (secret === undefined || /^(?:\+\/|(?:data|metadata)?\*$)/.test(secret.name)) return given;
    return given.slice(0, given.length - path.length) + apiPath;
  };
}

type Query = AuditFileSearchParams['query'];

function buildQuery(call: Call, input: FieldValues<typeof fields>): Query {
  const { operation, outcome, since, until, limit } = input;
  const spiffeId = emptyToUndefined(input.spiffe_id);
  const host = emptyToUndefined(input.host);
  return {
    role: emptyToUndefined(input.role),
    user: emptyToUndefined(input.user),
    outcome,
    remoteAddress: emptyToUndefined(input.remote_address),
    requestId: emptyToUndefined(input.request_id),
    spiffeId,
    host,
    namespace: emptyToUndefined(input.namespace),
    path: emptyToUndefined(input.path)?.replace(/^\/+/, ''),
    operation,
    accessor: emptyToUndefined(input.accessor),
    entity: emptyToUndefined(input.entity_id),
    displayName: emptyToUndefined(input.display_name),
    sinceMs: parseTimeMs('since', since, call.now),
    untilMs: parseTimeMs('until', until, call.now),
    limit,
    after: emptyToUndefined(input.after),
    except: call.from?.requestId,
  };
}

function restrictToNamespace(call: Call, query: Query): Query {
  if (query.accessor?.startsWith('hmac-sha256:') === true)
    throw fieldError('accessor', 'must be a plain accessor outside the root namespace');
  const { id, path } = call.namespace;
  return { ...query, tenantId: id, namespace: path + (query.namespace ?? '') };
}

/** Treats an empty string as unset, because the console sends blank inputs that way. */
function emptyToUndefined(text: string | undefined): string | undefined {
  return text === '' ? undefined : text;
}

function parseTimeMs(field: string, text: string | undefined, nowMs: number): number | undefined {
  if (text === undefined || text === '') return undefined;
  const ms = tryParseQueryTime(text, nowMs);
  if (ms === undefined) throw fieldError(field, queryTimeRule);
  return ms;
}
