import type { AuditLineFormat } from '@lockstep/audit/line-format';
import { formatAuditedAction } from '@lockstep/audit/query-trail';
import { type Call, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { parseDuration } from '@lockstep/contract/duration';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, textField } from '@lockstep/contract/fields';
import type { AuditFact } from '@lockstep/engine-system/audit/facts.generated';
import { readAuditDevices } from '@lockstep/engine-system/audit/records';
import { auditSearchPageSizeDefault, auditSearchPageSizeMax } from '../../limits.ts';
import type { AuditDeviceConfig } from './audit-config.ts';
import { toAuditDeviceConfig } from './node-devices.ts';
import { prepareAuditDevice } from './prepare-device.ts';
import type { AuditSearch, AuditSearchResult } from './search-audit.ts';
import { AuditSearchQueue } from './search-queue.ts';

const route = createRouteFactory<AuditFact>();

const fields = {
  path: textField({
    description: 'Path pattern, as in a policy: + matches one segment, a trailing * matches anything',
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
  after: textField({ description: 'Value of next from the previous page', max: 128 }),
  device: textField({ description: "File audit device to search; defaults to this node's first", max: 128 }),
} as const;

/** Creates the `sys/audit-query` route, which searches one file audit device of the node that receives the request. */
export function createAuditQueryRoute(options: {
  readonly configured: readonly AuditDeviceConfig[];
  readonly fingerprint: (text: string) => string;
}): Route<AuditFact> {
  const queue = new AuditSearchQueue();
  return route({
    operation: 'read',
    path: 'audit-query',
    summary: "Search this node's audit log, newest first",
    needsSudo: true,
    fields,
    handle: async (call, input) => {
      const { name, path, form } = findFileDevice(
        [...options.configured, ...listEnabledDevices(call)],
        emptyToUndefined(input.device),
      );
      const formatAccessor = form.showsAccessors ? (accessor: string) => accessor : options.fingerprint;
      const search: AuditSearch = { path, query: buildQuery(call, input, formatAccessor) };
      const module = new URL('./search-audit.ts', import.meta.url);
      const response = await queue.run(() => {
        if (call.signal.aborted)
          throw new LockstepError('deadline-exceeded', 'timed out waiting for other audit searches: try again');
        return call.offload<AuditSearchResult>({ module, exportName: 'searchAudit', argument: search });
      });
      if (response.kind === 'refused') throw new LockstepError(response.code, response.message);
      const { actions, next = '' } = response.page;
      return { reply: { data: { device: `${name}/`, requests: actions.map(formatAuditedAction), next } } };
    },
  });
}

function listEnabledDevices({ state }: Call): readonly AuditDeviceConfig[] {
  return readAuditDevices(state).map((record) => toAuditDeviceConfig(record, undefined));
}

function findFileDevice(
  devices: readonly AuditDeviceConfig[],
  input: string | undefined,
): { readonly name: string; readonly path: string; readonly form: AuditLineFormat } {
  const wanted = input?.replace(/\/$/, '');
  for (const device of devices) {
    const { name = 'file' } = device;
    if (wanted !== undefined && name !== wanted) continue;
    const { sink, form } = prepareAuditDevice(device);
    if (sink.target.kind === 'file') return { name, path: sink.target.path, form };
  }
  if (wanted !== undefined) throw fieldError('device', 'must be an audit device that is a file');
  throw new LockstepError('failed-precondition', 'this node has no file audit device to search');
}

function buildQuery(
  call: Call,
  input: FieldValues<typeof fields>,
  formatAccessor: (accessor: string) => string,
): AuditSearch['query'] {
  const { operation, since, until, limit } = input;
  const accessor = emptyToUndefined(input.accessor);
  return {
    path: emptyToUndefined(input.path)?.replace(/^\/+/, ''),
    // Vault's audit format calls a write `update`.
    operation: operation === 'write' ? 'update' : operation,
    accessor: accessor === undefined || accessor.startsWith('hmac-sha256:') ? accessor : formatAccessor(accessor),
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
