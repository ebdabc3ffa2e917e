import { type Call, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { parseDuration } from '@lockstep/contract/duration';
import { fieldError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, textField } from '@lockstep/contract/fields';
import type { AuditFact } from '@lockstep/engine-system/audit/facts.generated';
import { auditSearchPageSizeDefault, auditSearchPageSizeMax } from '../../limits.ts';
import type { ClusterAuditSearch } from './cluster-search.ts';
import type { AuditFileSearchParams } from './search-audit.ts';

const route = createRouteFactory<AuditFact>();

const fields = {
  namespace: textField({ description: 'Path of a namespace; its descendants match too, except those of root' }),
  path: textField({
    description: 'Pattern for the path within the namespace: + matches one segment, a trailing * matches anything',
  }),
  operation: textField({
    description: 'Operation of the request',
    oneOf: ['create', 'read', 'update', 'write', 'patch', 'delete', 'list', 'scan'],
  }),
  accessor: textField({ description: "A token's accessor, or its fingerprint" }),
  entity_id: textField({ description: 'The entity that the token belongs to' }),
  display_name: textField({ description: 'Display name of the token' }),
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

/** Creates the `sys/audit-query` route, which searches one file audit device on each node. */
export function createAuditQueryRoute(search: ClusterAuditSearch): Route<AuditFact> {
  return route({
    operation: 'read',
    path: 'audit-query',
    summary: 'Search the audit logs of all nodes, newest first',
    needsSudo: true,
    fields,
    handle: async (call, input) => {
      const [node, device] = [emptyToUndefined(input.node), emptyToUndefined(input.device)];
      return { reply: await search(call, { node, device, query: buildQuery(call, input) }) };
    },
  });
}

function buildQuery(call: Call, input: FieldValues<typeof fields>): AuditFileSearchParams['query'] {
  const { operation, since, until, limit } = input;
  return {
    namespace: emptyToUndefined(input.namespace),
    path: emptyToUndefined(input.path)?.replace(/^\/+/, ''),
    // Vault's audit format calls a write `update`.
    operation: operation === 'write' ? 'update' : operation,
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

/** Treats an empty string as unset, because the console sends blank inputs that way. */
function emptyToUndefined(text: string | undefined): string | undefined {
  return text === '' ? undefined : text;
}

function parseTimeMs(field: string, text: string | undefined, nowMs: number): number | undefined {
  if (text === undefined || text === '') return undefined;
  if (/^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/.test(text)) {
    const ms = Date.parse(text);
    if (!Number.isNaN(ms)) return ms;
  }
  try {
    return nowMs - parseDuration(field, text) * 1000;
  } catch (cause) {
    throw fieldError(field, 'must be like 2026-03-01, 2026-03-01T12:00:00Z or 24h', { cause });
  }
}
