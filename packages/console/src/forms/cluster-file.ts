// Builds the cluster-file YAML that is equivalent to a form (docs/reference/cluster-file.md).
import { clusterFileYamlOptions, escapeFields } from '@lockstep/reports/cluster-file';
import { stringify } from 'yaml';
import { asObject, asObjectArray, asString, type JsonObject } from '../api/fields.ts';
import { formatSeconds, isEmptyValue, listApplicableFields, needsSecretAgain, pickReadableValues } from './draft.ts';
import { getResourcePath, type ResourceRef } from './resources.ts';
import type { Field } from './schema.ts';

const sections = ['mounts', 'auth', 'pki', 'objects', 'identity', 'services', 'namespaces'] as const;

export interface ClusterFileEntry {
  readonly section: (typeof sections)[number];
  readonly name: string;
  readonly fields: JsonObject;
  /** The secrets that the resource may hold, although `fields` does not declare them. */
  readonly omittedSecrets?: readonly string[];
}

/** Formats entries as a cluster file. Of two entries for one resource, the later one applies. */
export function formatClusterFile(entries: readonly ClusterFileEntry[]): string {
  const file = sections.flatMap((section) => {
    const own = entries.filter((entry) => entry.section === section);
    return own.length === 0 ? [] : [[section, Object.fromEntries(own.map(({ name, fields }) => [name, fields]))]];
  });
  return stringify(Object.fromEntries(file), clusterFileYamlOptions);
}

/**
 * Declares a resource as it will be after `changes`. The declaration includes the stored fields, because `lockstep
 * apply` resets those that it omits. Secrets become references to environment variables.
 *
 * @returns Undefined if a cluster file cannot declare the resource, because the server generates its name.
 */
export function declareResource(
  resource: ResourceRef,
  stored: JsonObject | undefined,
  changes: JsonObject,
): ClusterFileEntry | undefined {
  const { type, name } = resource;
  if (type.createPath !== undefined) return undefined;
  const path = getResourcePath(resource);
  const { createForm, editForm } = type;
  const values = { ...pickReadableValues(createForm, stored ?? {}), ...changes };
  const hasStoredSecret = (field: Field): boolean =>
    needsSecretAgain(editForm, field, stored) || (field.isSensitive && Boolean(stored?.[field.indicator]));
  const isDeclared = (field: Field): boolean =>
    field.name in changes
      ? !field.isSensitive || changes[field.name] !== ''
      : hasStoredSecret(field) || (field.name in values && !isDefault(field, values[field.name]));
  const declared = listApplicableFields(createForm, stored, changes).filter(isDeclared);
  // A reference can replace only a whole string, so the file leaves other values that contain secrets unmanaged.
  const withheld = declared.filter(
    ({ name, type, isSecret }) =>
      type !== 'string' && (isSecret ? !isEmptyValue(values[name]) : containsSecret('', values[name])),
  );
  const editOnly = editForm.fields.filter(
    ({ name }) => !createForm.fields.some((field) => field.name === name) && (changes[name] ?? stored?.[name]) === true,
  );
  // A database connection also stores settings for which the form has no field.
  const settings = Object.entries(asObject(stored?.['connection_details'])).filter(
    ([setting]) => !createForm.fields.some((field) => field.name === setting),
  );
  const ignored = [
    ...[...withheld, ...editOnly].map((field) => field.name),
    ...settings.filter((entry) => containsSecret(...entry)).map(([setting]) => setting),
  ];
  const written = declared.filter((field) => !withheld.includes(field));
  const secrets = written.filter((field) => isSecretValue(field, values[field.name]));
  const data = Object.fromEntries([
    ...written.filter((field) => !secrets.includes(field)).map((field) => declareField(field, values[field.name])),
    ...settings.filter((entry) => !containsSecret(...entry)),
  ]);
  const [, kind] = /^identity\/(entity|group)\/name\//.exec(path) ?? [];
  const fields = {
    ...(kind === undefined ? escapeFields(data) : data),
    ...Object.fromEntries(secrets.map((field) => [field.name, { env: toVariableName(`${path}_${field.name}`) }])),
    ...(ignored.length === 0 ? {} : { ignore_changes: ignored }),
  };
  const omittedSecrets = createForm.fields
    .filter((field) => field.isSensitive && stored !== undefined && stored[field.indicator] === undefined)
    .filter((field) => !(field.name in changes) && !declared.includes(field))
    .map((field) => field.name);
  if (kind === undefined) return { section: 'objects', name: path, fields, omittedSecrets };
  const folder = kind === 'group' ? 'groups' : 'entities';
  return { section: 'identity', name: `${folder}/${name}`, fields: declareIdentity(fields, stored ?? {}) };
}

/**
 * Reports whether a value is known to be the default. An empty value may not be: the handler can have its own default.
 */
function isDefault({ name, initial }: Field, value: unknown): boolean {
  if (initial !== undefined) return JSON.stringify(value) === JSON.stringify(initial);
  return /^(token_|bound_|metadata$|policies$)|_(statements|policy|version)$/.test(name) && isEmptyValue(value);
}

function isSecretValue({ type, isSensitive }: Field, value: unknown): boolean {
  return isSensitive || (type === 'string' && secretText.test(asString(value)));
}

function toVariableName(text: string): string {
  return text.toUpperCase().replaceAll(/[^A-Z0-9]+/g, '_');
}

function declareField({ name, type }: Field, value: unknown): readonly [string, unknown] {
  return [name, type === 'duration' && typeof value === 'number' && value > 0 ? formatSeconds(value) : value];
}

/** Matches private keys, and `user:password@host`, `password=…` or `secret=…` unless the value is a template. */
const secretText = /:(?!\{\{|\/\/)[^\s@]+@|(?:password|secret)\s*=\s*(?!['"]?\{\{)|PRIVATE KEY/i;
const secretName = /(password|secret|private_key|token|credentials)$/i;

/** Guesses from names and text whether free-form data, which has no declarations, holds a credential. */
function containsSecret(name: string, value: unknown): boolean {
  if (typeof value === 'string') return value !== '' && (secretName.test(name) || secretText.test(value));
  return typeof value === 'object' && Object.entries(value ?? {}).some(([key, item]) => containsSecret(key, item));
}

/** Adds the aliases, which `lockstep apply` would otherwise delete. Logins determine an external group's members. */
function declareIdentity(fields: JsonObject, stored: JsonObject): JsonObject {
  const aliases = [...asObjectArray(stored['aliases']), asObject(stored['alias'])]
    .filter((alias) => asString(alias['mount_path']) !== '')
    .map((alias) => [asString(alias['mount_path']).replace(/\/$/, ''), alias['name']]);
  const isManaged = ([name, value]: readonly [string, unknown]): boolean =>
    !isEmptyValue(value) && (fields['type'] !== 'external' || !name.startsWith('member_'));
  return Object.fromEntries(Object.entries({ ...fields, aliases: Object.fromEntries(aliases) }).filter(isManaged));
}

/** Declares a mount at an API path such as `pki` or `auth/userpass`. `body` is the request that would enable it. */
export function declareMount(path: string, body: JsonObject): ClusterFileEntry {
  const isAuth = path.startsWith('auth/');
  return { section: isAuth ? 'auth' : 'mounts', name: isAuth ? path.slice('auth/'.length) : path, fields: body };
}
