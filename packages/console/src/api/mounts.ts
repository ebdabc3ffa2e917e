import { formatSeconds, isEmptyValue } from '../forms/draft.ts';
import { type FormSchema, readRouteForm } from '../forms/schema.ts';
import { asObject, asObjectArray, asString, type JsonObject } from './fields.ts';
import { type ApiResponse, encodePath, hasStatus, type Requester } from './request.ts';
import type { Permissions } from './permissions.ts';

export type MountClass = 'secret' | 'auth';

export interface Mount {
  /** API path without a trailing slash, such as `pki` or `auth/userpass`. */
  readonly path: string;
  /** Type as in an enable request, such as `pki` or `kv-v2`. */
  readonly type: string;
  /** Tells the mount from a later one at the same path. */
  readonly accessor: string;
  readonly isPlugin: boolean;
  /** The description and the tunable settings, under the field names of a tune request. */
  readonly settings: JsonObject;
}

/** Lists the mounts that the token can access, except `sys`, `identity` and `cubbyhole`. */
export async function listMounts(
  request: Requester,
  mountClass: MountClass,
  signal?: AbortSignal,
): Promise<readonly Mount[]> {
  const { data } = await request('sys/internal/ui/mounts', { signal });
  return parseMounts(asObject(data[mountClass]), mountClass);
}

/** Lists all mounts if the token may, and otherwise those that it can access. It may manage one that it cannot use. */
export async function listManagedMounts(
  { request, permissions }: { readonly request: Requester; readonly permissions: Permissions },
  mountClass: MountClass,
  signal?: AbortSignal,
): Promise<{ readonly mounts: readonly Mount[]; readonly isComplete: boolean }> {
  const path = mountClass === 'auth' ? 'sys/auth' : 'sys/mounts';
  try {
    if (permissions.can(path, 'read'))
      return { mounts: parseMounts((await request(path, { signal })).data, mountClass), isComplete: true };
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
  }
  return { mounts: await listMounts(request, mountClass, signal), isComplete: false };
}

function parseMounts(byPath: JsonObject, mountClass: MountClass): readonly Mount[] {
  return Object.entries(byPath)
    .filter(([, info]) => asObject(info)['closing'] !== true)
    .map(([path, info]) => parseMount(`${mountClass === 'auth' ? 'auth/' : ''}${path.slice(0, -1)}`, asObject(info)))
    .filter(({ path }) => !['sys', 'identity', 'cubbyhole'].includes(path))
    .sort((a, b) => a.path.localeCompare(b.path));
}

function parseMount(path: string, mount: JsonObject): Mount {
  const { type, options, description, config, plugin_version: version } = mount;
  const { user_lockout_config: lockout, ...settings } = asObject(config);
  // Responses prefix the lockout settings with `user_`, and report a default as zero.
  const lockoutSettings = Object.entries(asObject(lockout))
    .filter(([, value]) => value !== 0)
    .map(([name, value]) => [name.replace(/^user_/, ''), value]);
  const isPlugin = 'plugin_waits_for_standby' in settings;
  return {
    path,
    accessor: asString(mount['accessor']),
    isPlugin,
    type: type === 'kv' && asString(asObject(options)['version']) === '2' ? 'kv-v2' : asString(type),
    settings: {
      description,
      ...settings,
      ...(isPlugin ? { plugin_version: version } : {}),
      user_lockout_config: Object.fromEntries(lockoutSettings),
    },
  };
}

/** Returns the percent-encoded path under `sys/` that manages a mount. */
export function getMountSystemPath(path: string): string {
  return encodePath(path.startsWith('auth/') ? `sys/${path}` : `sys/mounts/${path}`);
}

const authOnlyFields = ['token_type', 'user_lockout_config'];

/** Reads the form that enables a mount. Without its `type` field, it is the form that tunes one. */
export async function readMountForm(
  request: Requester,
  mountClass: MountClass,
  signal?: AbortSignal,
): Promise<FormSchema> {
  const path = mountClass === 'auth' ? 'sys/auth/path' : 'sys/mounts/path';
  const [enable, tune] = await Promise.all([
    readRouteForm(request, path, signal),
    readRouteForm(request, `${path}/tune`, signal),
  ]);
  const omitted = ['options', ...(mountClass === 'auth' ? [] : authOnlyFields)];
  const type = enable.fields.filter(({ name }) => name === 'type');
  return { ...tune, fields: [...type, ...tune.fields.filter(({ name }) => !omitted.includes(name))] };
}

/** Adds the catalog's plugins to the choices of a mount form's `type`. */
export async function addPluginTypes(
  request: Requester,
  form: FormSchema,
  mountClass: MountClass,
  signal: AbortSignal,
): Promise<FormSchema> {
  const { data } = await request('sys/plugins/catalog', { signal });
  const names = asObjectArray(data['detailed'])
    .filter(({ type, builtin }) => type === mountClass && builtin === false)
    .map(({ name }) => asString(name));
  const fields = form.fields.map((field) =>
    field.name === 'type' ? { ...field, allowed: [...new Set([...field.allowed, ...names])] } : field,
  );
  return { ...form, fields };
}

/** Builds the body of an enable request from the values of a mount form. */
export function buildEnableBody({ type, description, ...settings }: JsonObject): JsonObject {
  const config = Object.entries(settings)
    .filter(([name, value]) =>
      name === 'plugin_waits_for_standby' ? value === false : !isEmptyValue(value) && value !== 'default-service',
    )
    .map(([name, value]) => [name, name.endsWith('_ttl') && typeof value === 'number' ? formatSeconds(value) : value]);
  return {
    type,
    ...(isEmptyValue(description) ? {} : { description }),
    ...(config.length === 0 ? {} : { config: Object.fromEntries(config) }),
  };
}

export async function enableMount(request: Requester, path: string, values: JsonObject): Promise<ApiResponse> {
  // A write to such a path would change the settings of another mount.
  if (path.endsWith('/tune')) throw new Error('A mount path must not end with /tune.');
  return await request(getMountSystemPath(path), {
    method: 'POST',
    precondition: 'create',
    body: buildEnableBody(values),
  });
}

export function trimSlashes(path: string): string {
  return path.trim().replaceAll(/^\/+|\/+$/g, '');
}
