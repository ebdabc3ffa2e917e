import { defineRoutes } from '@lockstep/contract/built-in-route';
import { type Call, createRouteFactory, type Decision, type Engine } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { type FieldValues, listField, objectField, refuseNulls, textField } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { declaredValuesFactVersion, readDeclaredValues } from '@lockstep/engine-system/declared-values';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import type { AdmittedRequest } from '../../../request/admitted-request.ts';
import { admitNestedRequest, buildNestedWrite } from '../../../request/nested-requests.ts';
import { normalizeRequestPath } from '../../../request/routing/normalize-path.ts';
import { resolveRoute } from '../../../request/routing/resolve-request.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { type Comparison, compareValue } from './compare-value.ts';
import { hashValue, unknownHash } from './value-hash.ts';

/** Maximum number of hashes of one object. A plugin's registration has one for each of its versions. */
const declaredValuesMax = 256;
/** Maximum length of the name of a field, or of a plugin's version. It bounds the size of a record. */
const declaredNameLengthMax = 256;

const compareFields = refuseNulls({
  path: textField({ description: 'API path of the object, such as auth/ldap/config', required: true }),
  data: secretField(
    objectField({ description: 'Body of a write to that path, which must be allowed', required: true }),
  ),
  fields: listField({ description: 'The write-only fields of data', default: [] }),
  version: textField({ description: 'For a plugin, its version', default: '', max: declaredNameLengthMax }),
});
const recordFields = {
  ...compareFields,
  ...refuseNulls({
    kept_fields: listField({
      description: 'Declared write-only fields whose hashes stay. One without a hash is stored as unknown',
      default: [],
    }),
    other_fields: textField({
      description: 'What happens to all other hashes: unconfirm before a write that replaces them, and drop after it',
      oneOf: ['keep', 'unconfirm', 'drop'],
      default: 'keep',
    }),
  }),
};

const keyBytes = 32;
const route = createRouteFactory<SystemFact>();

/** Returns the routes with which `lockstep apply` detects a change of a value that no read returns. */
export function declaredValueRoutes(runtime: Runtime): Engine {
  return defineRoutes<SystemFact>({
    kind: 'declared-values',
    description: 'hashes of the write-only values of cluster files',
    facts: systemFacts,
    standby: { ordinaryWrites: ['declared-values/*'] },
    routes: [
      route.reviewed({
        operation: 'write',
        path: 'declared-values/compare',
        summary:
          'Compare write-only values with those that were last declared: same, stored, changed, unset or unknown',
        policyCheck: 'deny-only',
        rejectsUnknownFields: true,
        fields: compareFields,
        handle: (call, fields) => compareValues(runtime, call, fields),
      }),
      route.reviewed({
        operation: 'write',
        path: 'declared-values/record',
        summary: 'Store keyed hashes of the declared write-only values of an object, without changing the object',
        policyCheck: 'deny-only',
        rejectsUnknownFields: true,
        fields: recordFields,
        handle: (call, fields) => recordValues(runtime, call, fields),
      }),
    ],
  });
}

type CompareRequest = FieldValues<typeof compareFields>;

async function compareValues(runtime: Runtime, call: Call, request: CompareRequest): Promise<Decision<SystemFact>> {
  const { write, ...object } = admitObject(runtime, call, request);
  const record = readDeclaredValues(call.state, object);
  const stored = write.route.storedSecrets?.(write.call, write.fields as never) ?? {};
  const results: [string, Comparison][] = [];
  for (const field of new Set(request.fields)) {
    const value = request.data[field];
    const declared = { name: toStoredName(field, request), value, parsed: write.fields[field] ?? value ?? '' };
    results.push([
      field,
      await compareValue(call, declared, record, Object.hasOwn(stored, field) ? stored[field] : undefined),
    ]);
  }
  return { reply: { data: { fields: Object.fromEntries(results) } } };
}

async function recordValues(
  runtime: Runtime,
  call: Call,
  request: FieldValues<typeof recordFields>,
): Promise<Decision<SystemFact>> {
  requireFactVersion(call, declaredValuesFactVersion, 'recording write-only fields');
  const { mount, path, write } = admitObject(runtime, call, request);
  requireNames('kept_fields', request.kept_fields);
  const record = readDeclaredValues(call.state, { mount, path });
  const key = record?.key ?? new Secret(call.random(keyBytes));

  const kept = new Set(request.kept_fields.map((field) => toStoredName(field, request)));
  const values = new Map([...kept].map((name) => [name, { name, hash: unknownHash, isUnconfirmed: false }]));
  for (const value of record?.values ?? []) {
    const action = kept.has(value.name) || !hasVersion(value.name, request) ? 'keep' : request.other_fields;
    if (action === 'keep') values.set(value.name, value);
    if (action === 'unconfirm') values.set(value.name, { ...value, isUnconfirmed: true });
  }

  const isLogin = write.mount.view.path.startsWith('auth/');
  for (const field of new Set(request.fields)) {
    const name = toStoredName(field, request);
    const hash = await hashValue(call, { key, name, value: request.data[field] }, isLogin && field === 'password');
    values.set(name, { name, hash, isUnconfirmed: false });
  }
  if (values.size > declaredValuesMax)
    throw fieldError('fields', `would give the object more than ${declaredValuesMax} write-only fields`);
  return { facts: [{ type: 'declaredValuesRecorded', mount, path, key, values: [...values.values()] }], reply: {} };
}

/**
 * Returns the identity of the object. A comparison tests a guess, so the caller must be allowed to overwrite the
 * object with the very same data.
 */
function admitObject(
  runtime: Runtime,
  call: Call,
  { path, data, fields }: CompareRequest,
): { readonly mount: string; readonly path: string; readonly write: AdmittedRequest } {
  requireNames('fields', fields);
  if (!fields.every((field) => Object.hasOwn(data, field))) throw fieldError('fields', 'must name only fields of data');
  const request = { ...buildNestedWrite(call, normalizeRequestPath(path), data), token: call.presentedToken };
  const resolution = resolveRoute(runtime, request);
  // Asks for `update` instead of calling a plugin's existence check.
  const found = resolution.kind === 'route' ? { ...resolution, existsInPlugin: true } : resolution;
  const write = admitNestedRequest(runtime, { request, resolution: found }, call);
  const { route: target, mount, storedPath } = write;
  if (target.isPublic || target.policyCheck !== 'capability')
    throw new LockstepError('denied', 'permission denied', { hint: 'the path is not that of an object' });
  return { mount: mount.view.id, path: storedPath.slice(mount.view.path.length), write };
}

function requireNames(field: string, names: readonly string[]): void {
  if (names.length > declaredValuesMax || names.some((name) => name.length > declaredNameLengthMax))
    throw fieldError(field, `must have at most ${declaredValuesMax} names of ${declaredNameLengthMax} characters`);
}

function toStoredName(field: string, { version }: CompareRequest): string {
  // These two set one credential, so each replaces the other's hash.
  const name = field === 'password_hash' ? 'password' : field;
  return version === '' ? name : `${name}@${version}`;
}

/** Reports whether a stored name belongs to the request's version of a plugin. Other objects have no versions. */
function hasVersion(storedName: string, { version }: CompareRequest): boolean {
  return (storedName.split('@')[1] ?? '') === version;
}
