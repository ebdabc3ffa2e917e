import type { JsonObject, Operation } from '@lockstep/client/client';
import { getObjectField, getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { listContainments } from '../../access/contain/requests.ts';
import { CliError } from '../failure.ts';

interface Mount {
  /** The path with a trailing slash. */
  readonly path: string;
  readonly type: unknown;
  readonly hasVersions: boolean;
}

/** Lists the mounts that can begin an API path, or else the fixed segments and the keys in the path's last folder. */
export async function listApiPaths(api: ApiClient, current: string): Promise<readonly string[]> {
  const mounts = (await listMounts(api)).map(({ path }) => path);
  const mount = mounts.find((path) => current.startsWith(path));
  if (mount === undefined) return mounts;
  const folder = getFolder(current);
  const [help, keys] = await Promise.all([tryCall(api, 'read', `sys/internal/help/${mount}`), listKeys(api, folder)]);
  const templates = Object.keys(getObjectField(getObjectField(help, 'openapi') ?? {}, 'paths') ?? {});
  const segments = templates.flatMap((template) => findNextSegment(template.slice(1), folder));
  // Offer `roles/` without `roles`, so that the shell can complete the slash.
  const names = [...keys, ...segments.filter((segment) => !segments.includes(`${segment}/`))];
  return names.map((name) => `${folder}${name}`);
}

/** Lists the KV mounts that can begin a path, or else the secrets and folders in its last folder. */
export async function listKvPaths(api: ApiClient, current: string, mountOption = ''): Promise<readonly string[]> {
  const mounts = (await listMounts(api)).filter(({ type }) => type === 'kv' || type === 'cubbyhole');
  const fullPath = mountOption === '' ? current : `${mountOption.replace(/\/$/, '')}/${current}`;
  const mount = mounts.find(({ path }) => fullPath.startsWith(path));
  if (mount === undefined) return mountOption === '' ? mounts.map(({ path }) => path) : [];
  const folder = getFolder(fullPath.slice(mount.path.length));
  const keys = await listKeys(api, `${mount.path}${mount.hasVersions ? 'metadata/' : ''}${folder}`);
  return keys.map((key) => `${getFolder(current)}${key}`);
}

/** Lists the mounts to which the token has any access. */
export async function listMounts(api: ApiClient): Promise<readonly Mount[]> {
  const data = await tryCall(api, 'read', 'sys/internal/ui/mounts');
  return ['secret', 'auth'].flatMap((kind) => {
    const mounts = getObjectField(data, kind) ?? {};
    return Object.keys(mounts)
      .filter(isPrintable)
      .map((path) => {
        const mount = getObjectField(mounts, path) ?? {};
        const hasVersions = getObjectField(mount, 'options')?.['version'] === '2';
        return { path: kind === 'auth' ? `auth/${path}` : path, type: mount['type'], hasVersions };
      });
  });
}

export async function listKeys(api: ApiClient, path: string): Promise<readonly string[]> {
  return getStringArrayField(await tryCall(api, 'list', path), 'keys').filter(isPrintable);
}

export async function listContainedNames(api: ApiClient): Promise<readonly string[]> {
  return (await listContainments(api)).map(({ name }) => name).filter(isPrintable);
}

/** Other users choose the names, so a name could otherwise send control sequences to the terminal. */
const isPrintable = (name: string): boolean => !/[\p{Cc}\p{Cf}]/u.test(name);

const getFolder = (path: string): string => path.slice(0, path.lastIndexOf('/') + 1);

/** Returns the fixed segment of an OpenAPI path template that follows `folder`, with a slash if more follows. */
function findNextSegment(template: string, folder: string): readonly string[] {
  const typed = folder.split('/').slice(0, -1);
  const segments = template.split('/');
  const next = segments[typed.length] ?? '';
  const isMatch = typed.every((segment, at) => segment === segments[at] || segments[at]?.startsWith('{') === true);
  if (!isMatch || !/^[\w.-]+$/.test(next)) return [];
  return [segments.length > typed.length + 1 ? `${next}/` : next];
}

/** Returns a response's data, or an empty object if the request fails. */
async function tryCall(api: ApiClient, operation: Operation, path: string): Promise<JsonObject> {
  try {
    return (await api.call(operation, path)).data ?? {};
  } catch (error) {
    if (error instanceof CliError) return {};
    throw error;
  }
}
