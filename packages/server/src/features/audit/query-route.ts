import type { LineForm } from '@lockstep/audit/line-form';
import { actionFields } from '@lockstep/audit/query-trail';
import { type Call, type Route, routesOf } from '@lockstep/contract/engine';
import { parseDuration } from '@lockstep/contract/duration';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, textField } from '@lockstep/contract/fields';
import type { AuditFact } from '@lockstep/engine-system/audit/facts.generated';
import { readDevices } from '@lockstep/engine-system/audit/records';
import { auditPageDefault, auditPageMax } from '../../limits.ts';
import type { AuditDeviceConfig } from './audit-config.ts';
import { configOf } from './node-devices.ts';
import { prepareDevice } from './prepare-device.ts';
import type { AuditSearch, SearchAnswer } from './search-audit.ts';
import { SearchTurns } from './search-turns.ts';

const route = routesOf<AuditFact>();

const fields = {
  path: textField({ description: 'Path pattern, as in a policy: + matches one segment, a trailing * matches anything' }),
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
    default: auditPageDefault,
    min: 1,
    max: auditPageMax,
  }),
  after: textField({ description: 'Value of next from the previous page', max: 128 }),
  device: textField({ description: 'File audit device to search; defaults to this node\'s first', max: 128 }),
} as const;

/** Creates the `sys/audit-query` route, which searches one file audit device of the node that receives the request. */
export function queryRoute(of: {
  readonly configured: readonly AuditDeviceConfig[];
  readonly fingerprintOf: (text: string) => string;
}): Route<AuditFact> {
  const turns = new SearchTurns();
  return route({
    operation: 'read',
    path: 'audit-query',
    summary: 'Search this node\'s audit log, newest first',
    needsSudo: true,
    fields,
    handle: async (call, asked) => {
      const { name, path, form } = fileOf([...of.configured, ...enabledOn(call)], given(asked.device));
      const accessorAs = form.showsAccessors ? (accessor: string) => accessor : of.fingerprintOf;
      const search: AuditSearch = { path, query: queryOf(call, asked, accessorAs) };
      const module = new URL('./search-audit.ts', import.meta.url);
      const answer = await turns.take(() => {
        if (call.signal.aborted)
          throw new LockstepError('deadline-exceeded', 'timed out waiting for other audit searches: try again');
        return call.offload<SearchAnswer>({ module, exportName: 'searchAudit', argument: search });
      });
      if (answer.kind === 'refused') throw new LockstepError(answer.code, answer.message);
      const { actions, next = '' } = answer.page;
      return { reply: { data: { device: `${name}/`, requests: actions.map(actionFields), next } } };
    },
  });
}

function enabledOn({ state }: Call): readonly AuditDeviceConfig[] {
  return readDevices(state).map((record) => configOf(record, undefined));
}

function fileOf(
  devices: readonly AuditDeviceConfig[],
  asked: string | undefined,
): { readonly name: string; readonly path: string; readonly form: LineForm } {
  const wanted = asked?.replace(/\/$/, '');
  for (const device of devices) {
    const { name = 'file' } = device;
    if (wanted !== undefined && name !== wanted) continue;
    const { sink, form } = prepareDevice(device);
    if (sink.target.kind === 'file') return { name, path: sink.target.path, form };
  }
  if (wanted !== undefined) throw fieldError('device', 'must be an audit device that is a file');
  throw new LockstepError('failed-precondition', 'this node has no file audit device to search');
}

function queryOf(
  call: Call,
  asked: FieldValues<typeof fields>,
  accessorAs: (accessor: string) => string,
): AuditSearch['query'] {
  const { operation, since, until, limit } = asked;
  const accessor = given(asked.accessor);
  return {
    path: given(asked.path)?.replace(/^\/+/, ''),
    // Vault's audit format calls a write `update`.
    operation: operation === 'write' ? 'update' : operation,
    accessor: accessor === undefined || accessor.startsWith('hmac-sha256:') ? accessor : accessorAs(accessor),
    entity: given(asked.entity_id),
    displayName: given(asked.display_name),
    sinceMs: momentOf('since', since, call.now),
    untilMs: momentOf('until', until, call.now),
    limit,
    after: given(asked.after),
    except: call.from?.requestId,
  };
}

/** Treats an empty string as unset, because the console sends blank inputs that way. */
function given(text: string | undefined): string | undefined {
  return text === '' ? undefined : text;
}

function momentOf(field: string, text: string | undefined, nowMs: number): number | undefined {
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
