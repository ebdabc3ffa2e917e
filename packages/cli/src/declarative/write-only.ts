// Fields that no read returns, such as passwords. The cluster keeps a keyed hash of each declared value, so a field is
// written when its declaration changes. A value that was rotated in the cluster is no difference.
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { FieldDifference } from '@lockstep/reports/diff-fields';
import type { ApiClient } from '../api.ts';
import { CliError } from '../failure.ts';
import type { DeclaredResource } from './declared-resource.ts';
import type { WriteOnlyFields } from './kinds/resource-handler.ts';

/** What `apply` does with the write-only fields of an existing resource. */
export interface WriteOnlyPlan {
  readonly declared: DeclaredResource;
  readonly found: WriteOnlyFields;
  readonly differences: readonly FieldDifference[];
  /** The fields that a write carries. */
  readonly sent: readonly string[];
  /** The fields that a write leaves out, so that they keep their values. */
  readonly omitted: readonly string[];
  /** The fields whose hashes are to be stored, whether or not the resource is written. */
  readonly recorded: readonly string[];
  /** True if the write can replace the value of a write-only field, including one that the file no longer declares. */
  readonly replacesValues: boolean;
  readonly uncompared: readonly UncomparedFields[];
}

/** Write-only fields of which a plan cannot say whether they differ. */
export interface UncomparedFields {
  readonly declared: DeclaredResource;
  readonly fields: readonly string[];
  /** `unknown`: either the file or the cluster may have the newer value, so the user must choose. */
  readonly reason: 'unknown' | 'unresolved' | 'denied';
}

/** The server's `Comparison`, or the reason why there is none. */
type FieldState = 'changed' | 'same' | 'stored' | UncomparedFields['reason'];

/** The fields that say whose credential a field is, or who receives it. The stored value does not fit another. */
const credentialTargets: ReadonlyMap<string, readonly string[]> = new Map([
  ['password', ['username']],
  ['bindpass', ['binddn']],
  ['client_tls_key', ['client_tls_cert']],
  ['secret_key', ['access_key', 'endpoint', 'iam_endpoint', 'sts_endpoint']],
  ['tsig_secret', ['tsig_name', 'server']],
  ['eab_hmac_key', ['eab_key_id']],
]);

/**
 * Decides which write-only fields of an existing resource to write.
 *
 * @param readable - The resource as it was read, and how that differs from the declaration.
 */
export async function planWriteOnlyFields(
  api: ApiClient,
  declared: DeclaredResource,
  found: WriteOnlyFields,
  readable: { readonly current: JsonObject; readonly differences: readonly FieldDifference[] },
): Promise<WriteOnlyPlan> {
  const { current, differences } = readable;
  const states = await compareFields(api, declared, found);
  const isChanged = (name: string): boolean => {
    if (differences.some(({ field }) => credentialTargets.get(name)?.includes(field))) return true;
    const state = states.get(name);
    if (state === undefined) return false;
    const isUnset = current[`${name}_set`] === false && found.data[name] !== '';
    return state === 'changed' || isUnset || declared.rewrites === true;
  };
  const changed = found.names.filter(isChanged);
  const isWritten = changed.length + differences.length > 0;
  const sent = found.names.filter((name) => changed.includes(name) || (isWritten && found.alwaysSent.includes(name)));
  const unsent = [...states].filter(([name]) => !sent.includes(name));
  const isAccepted = (state: FieldState): boolean =>
    state === 'stored' || (state === 'unknown' && declared.keepsValues === true);
  const accepted = unsent.filter(([, state]) => isAccepted(state)).map(([name]) => name);
  const uncompared = [...Map.groupBy(unsent, ([, state]) => state)].flatMap(([reason, group]) =>
    reason === 'same' || reason === 'stored' || reason === 'changed' || isAccepted(reason)
      ? []
      : [{ declared, reason, fields: group.map(([name]) => name) }],
  );
  return {
    declared,
    found,
    differences: changed.map((field) => ({ field, now: undefined, wanted: found.data[field] ?? null })),
    sent,
    omitted: found.names.filter((name) => !sent.includes(name)),
    recorded: [...sent.filter((name) => declared.generated?.has(name) !== true), ...accepted],
    replacesValues: changed.length > 0 || (isWritten && found.isReplacedWhole),
    uncompared,
  };
}

/**
 * Marks the hashes of the values that a write may replace. The write and the record are separate requests, so without
 * the mark a failure between them would leave a hash that matches a value which the cluster no longer has.
 */
export async function unconfirmReplacedValues(api: ApiClient, plan: WriteOnlyPlan): Promise<void> {
  if (!plan.replacesValues) return;
  const changed = plan.differences.map(({ field }) => field);
  const kept = plan.found.names.filter((name) => !changed.includes(name));
  await send(api, 'record', { ...toRequest(plan.declared, plan.found), kept_fields: kept, other_fields: 'unconfirm' });
}

/** Stores the hashes of an existing resource, after its write if it has one. */
export async function recordPlannedValues(api: ApiClient, plan: WriteOnlyPlan): Promise<void> {
  const { declared, found, recorded, replacesValues } = plan;
  if (recorded.length === 0 && !replacesValues) return;
  await send(api, 'record', {
    ...toRequest(declared, found),
    fields: recorded,
    kept_fields: listConstantFields(declared, found),
    other_fields: replacesValues ? 'drop' : 'keep',
  });
}

/** Stores the hashes of a new resource. It does so even if there are none, so that a later field is known to be new. */
export async function recordCreatedValues(
  api: ApiClient,
  declared: DeclaredResource,
  found: WriteOnlyFields,
): Promise<void> {
  const fields = listConstantFields(declared, found);
  await send(api, 'record', { ...toRequest(declared, found), fields, other_fields: 'drop' });
}

function listConstantFields({ generated }: DeclaredResource, { names }: WriteOnlyFields): readonly string[] {
  return names.filter((name) => generated?.has(name) !== true);
}

export function omitFields(fields: JsonObject, names: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)));
}

/** Returns the state of each field that is neither generated nor ignored. */
async function compareFields(
  api: ApiClient,
  declared: DeclaredResource,
  found: WriteOnlyFields,
): Promise<ReadonlyMap<string, FieldState>> {
  const { generated, ignored, unresolved } = declared;
  const managed = found.names.filter((name) => generated?.has(name) !== true && ignored?.includes(name) !== true);
  const fields = managed.filter((name) => unresolved?.has(name) !== true);
  const response = fields.length === 0 ? {} : await send(api, 'compare', { ...toRequest(declared, found), fields });
  const getState = (name: string): FieldState => {
    if (!fields.includes(name)) return 'unresolved';
    if (typeof response === 'string') return response;
    const state = getObjectField(response, 'fields')?.[name];
    return state === 'same' || state === 'stored' || state === 'changed' ? state : 'unknown';
  };
  return new Map(managed.map((name) => [name, getState(name)]));
}

function toRequest({ unresolved }: DeclaredResource, { path, data, version }: WriteOnlyFields): JsonObject {
  return { path, version, data: omitFields(data, [...(unresolved?.keys() ?? [])]) };
}

async function send(api: ApiClient, action: 'compare' | 'record', request: JsonObject): Promise<JsonObject | 'denied'> {
  try {
    return (await api.call('write', `sys/declared-values/${action}`, request)).data ?? {};
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    // An older server has no such route, and a newer one stores no hashes until the upgrade is finished.
    if (error.status === 403 || error.status === 404 || error.code === 'failed-precondition') return 'denied';
    throw error;
  }
}
