// Fields that no read returns, such as passwords. The cluster keeps a keyed hash of each declared value, so a field is
// written when its declaration changes. A value that was rotated in the cluster is no difference.
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { FieldDifference } from '@lockstep/reports/diff-fields';
import type { ApiClient } from '../../connection/api.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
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
  /** The reasons why the resource must not be written. */
  readonly obstacles: readonly string[];
}

/** Write-only fields of which a plan cannot say whether they differ. */
export interface UncomparedFields {
  readonly declared: DeclaredResource;
  readonly fields: readonly string[];
  /** `unknown`: the file or the cluster may have the newer value. `kept`: the user has chosen the cluster's. */
  readonly reason: (typeof uncomparedReasons)[number];
}

const uncomparedReasons = ['unknown', 'kept', 'unresolved', 'denied'] as const;

type FieldState = 'changed' | 'same' | 'stored' | UncomparedFields['reason'];
/** The server's answer, which its `compare-value.ts` explains, or the reason why there is none. */
type Comparison = FieldState | 'unset';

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
  const compared = await compareFields(api, declared, found);
  const states = new Map(
    found.names.map((name) => [name, decideField(name, compared(name), { declared, found, ...readable })]),
  );
  const select = (...wanted: readonly FieldState[]): readonly string[] =>
    [...states].filter(([, state]) => wanted.includes(state)).map(([name]) => name);

  const changed = select('changed');
  requireNonEmptyValues(declared, found, changed);
  const isWritten = changed.length + differences.length > 0;
  const repeated = isWritten ? found.alwaysSent.filter((name) => !changed.includes(name)) : [];
  const sent = [...changed, ...repeated];
  const isUnsent = (name: string): boolean => !sent.includes(name);

  const accepted = select('stored', 'kept').filter(isUnsent);
  const uncompared = uncomparedReasons
    .map((reason) => ({ declared, reason, fields: select(reason).filter(isUnsent) }))
    .filter(({ fields }) => fields.length > 0);
  const isIgnoredSecret = (name: string): boolean =>
    declared.ignored?.includes(name) === true && declared.rewrites !== true && !found.options.includes(name);
  const overwritten = repeated.filter((name) => select('unknown', 'kept').includes(name) || isIgnoredSecret(name));
  const removed = isWritten && found.isReplacedWhole ? listUndeclaredValues(current, found) : [];
  return {
    declared,
    found,
    differences: changed.map((field) => ({ field, now: undefined, wanted: found.data[field] ?? null })),
    sent,
    omitted: found.names.filter(isUnsent),
    recorded: [...sent.filter((name) => declared.generated?.has(name) !== true), ...accepted],
    replacesValues: changed.length > 0 || (isWritten && found.isReplacedWhole),
    uncompared,
    obstacles: [
      ...overwritten.map(
        (name) => `a change would also replace ${name}, which may be newer in the cluster: pass --rewrite`,
      ),
      ...removed.map(
        (name) =>
          `a change would remove ${name}: declare it, or declare it as ${found.emptyValue ?? "''"} to remove it`,
      ),
    ],
  };
}

interface FieldContext {
  readonly declared: DeclaredResource;
  readonly found: WriteOnlyFields;
  readonly current: JsonObject;
  readonly differences: readonly FieldDifference[];
}

/** Combines the server's comparison of a field with what the file and the options say about it. */
function decideField(
  name: string,
  comparison: Comparison,
  { declared, found, current, differences }: FieldContext,
): FieldState {
  if (differences.some(({ field }) => credentialTargets.get(name)?.includes(field))) return 'changed';
  // A restore can bring back a user without a password, which then is written as for a new one.
  if (isUnmanaged(declared, name)) return comparison === 'unset' ? 'changed' : 'same';
  const isUnset = comparison === 'unset' || (current[`${name}_set`] === false && found.data[name] !== '');
  if (isUnset || declared.rewrites === true) return 'changed';
  if (comparison !== 'unknown') return comparison;
  // An option such as `key_size` has had its effect, and is no value that the cluster could lack.
  if (found.options.includes(name)) return 'stored';
  return declared.keepsValues === true ? 'kept' : 'unknown';
}

function isUnmanaged({ generated, ignored }: DeclaredResource, name: string): boolean {
  return generated?.has(name) === true || ignored?.includes(name) === true;
}

/** A pipeline passes a missing secret as an empty variable, and a write ignores an empty password. */
function requireNonEmptyValues(
  declared: DeclaredResource,
  { data }: WriteOnlyFields,
  changed: readonly string[],
): void {
  const empty = changed.find(
    (name) =>
      data[name] === '' && !declared.unresolved?.has(name) && (declared.hidden.has(name) || name === 'password'),
  );
  if (empty !== undefined)
    throw createLocalError(
      `${empty} is empty`,
      'Give it a value, or list it in ignore_changes to keep the current one.',
    );
}

/** Lists the write-only fields that a read shows to have a value, and that the file omits. */
function listUndeclaredValues(current: JsonObject, { data }: WriteOnlyFields): readonly string[] {
  const set = Object.keys(current).filter((name) => name.endsWith('_set') && current[name] === true);
  return set.map((name) => name.slice(0, -'_set'.length)).filter((name) => !Object.hasOwn(data, name));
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
    other_fields: replacesValues && found.isReplacedWhole ? 'drop' : 'keep',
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

/** Returns a function that gives the comparison of each field. */
async function compareFields(
  api: ApiClient,
  declared: DeclaredResource,
  found: WriteOnlyFields,
): Promise<(name: string) => Comparison> {
  const fields = found.names.filter(
    (name) => declared.unresolved?.has(name) !== true && (name === 'password' || !isUnmanaged(declared, name)),
  );
  const response = fields.length === 0 ? {} : await send(api, 'compare', { ...toRequest(declared, found), fields });
  return (name) => {
    if (!fields.includes(name)) return 'unresolved';
    if (typeof response === 'string') return response;
    const answer = getObjectField(response, 'fields')?.[name];
    return answer === 'same' || answer === 'stored' || answer === 'changed' || answer === 'unset' ? answer : 'unknown';
  };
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
