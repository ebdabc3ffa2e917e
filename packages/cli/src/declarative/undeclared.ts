import type { JsonObject } from '@lockstep/client/client';
import { defaultPolicyName, defaultPolicyText } from '@lockstep/policy/built-in';
import type { ApiClient } from '../api.ts';
import { readEngineTypes } from '../engine-types.ts';
import { formatValue } from '../output.ts';
import { builtInPolicies, listFolderEntries, listResourceNames, listNonBuiltInMounts } from './list-resources.ts';
import { isSameResource } from './lockout/planned-state.ts';
import type { DeclaredResource } from './read-file.ts';
import { getNestedObject } from './writable-paths.ts';

/**
 * Returns the paths that `--prune` deletes, in deletion order. Only folders with a declared resource are considered: a
 * file without policies prunes no policies. Entities, secrets, keys, namespaces and their limits are never included.
 */
export async function findUndeclaredPaths(
  api: ApiClient,
  declared: readonly DeclaredResource[],
): Promise<readonly string[]> {
  // Also match lower-case paths, because the server stores the names of policies, users and some roles in lower case.
  const named = new Set(declared.flatMap(({ path }) => [path, path.replace(/[^/]+$/, (name) => name.toLowerCase())]));
  const folders = new Set(declared.flatMap((item) => getPrunableFolder(item)));
  const types = (await readEngineTypes(api)) ?? {};
  const found: string[] = [];
  for (const folder of [...folders].toSorted((a, b) => deletionOrder(a) - deletionOrder(b))) {
    const names = await listPrunable(api, folder, types);
    found.push(
      ...names.map((name) => `${folder}/${name}`).filter((path) => !named.has(path) && !isInUse(path, declared)),
    );
  }
  return found;
}

/**
 * If the cluster file declares policies but not `default`, adds the `default` policy with its built-in text. That
 * policy cannot be deleted, so `--prune` resets it instead. This removes undeclared rules, which would apply to almost
 * every token.
 */
export function addDefaultPolicy(
  declared: readonly DeclaredResource[],
  namespace: string,
): readonly DeclaredResource[] {
  const path = `sys/policies/acl/${defaultPolicyName}`;
  if (!declared.some(({ kind }) => kind === 'policy') || declared.some((item) => isSameResource(item.path, path)))
    return declared;
  return [
    ...declared,
    { kind: 'policy', namespace, path, data: { policy: defaultPolicyText }, hidden: new Set(), place: '--prune' },
  ];
}

/** Returns whether the cluster file declares a resource inside this mount. */
function isInUse(entry: string, declared: readonly DeclaredResource[]): boolean {
  const mount = `${entry.replace(/^sys\/(?:mounts\/|(?=auth\/))/, '')}/`;
  return declared.some(({ path }) => `${path}/`.startsWith(mount));
}

function getPrunableFolder({ kind, path }: DeclaredResource): readonly string[] {
  if (kind === 'secret' || kind === 'authority' || path.startsWith('identity/entity/')) return [];
  // Deleting an MFA method would invalidate the secrets of its users.
  if (path.startsWith('identity/mfa/method/')) return [];
  // Match by path, because the `objects` section can name these too.
  if (/^sys\/(?:namespaces|quotas\/namespace(?:-defaults)?|config\/namespace-access)(?:\/|$)/i.test(path)) return [];
  if (kind === 'mount' || kind === 'audit') return [path.split('/').slice(0, 2).join('/')];
  return [path.slice(0, path.lastIndexOf('/'))];
}

/** Ranks folders for deletion: roles first, then the policies that they reference, then mounts. */
function deletionOrder(folder: string): number {
  if (isMountTable(folder)) return 2;
  return folder === 'sys/policies/acl' ? 1 : 0;
}

function isMountTable(folder: string): boolean {
  return ['sys/mounts', 'sys/auth', 'sys/audit'].includes(folder);
}

async function listPrunable(api: ApiClient, folder: string, types: JsonObject): Promise<readonly string[]> {
  if (folder === 'sys/audit') return Object.keys(await listNonBuiltInMounts(api, folder));
  if (isMountTable(folder)) return await listReplaceableMounts(api, folder, types);
  if (!(await isPrunableFolder(api, folder, types))) return [];
  const names = await listResourceNames(api, folder);
  return folder === 'sys/policies/acl' ? names.filter((name) => !builtInPolicies.has(name)) : names;
}

/** Returns the mounts that hold no secrets or keys. */
async function listReplaceableMounts(api: ApiClient, table: string, types: JsonObject): Promise<readonly string[]> {
  const found: string[] = [];
  for (const { name, path, irreplaceableLists } of await listDescribedMounts(api, table, types)) {
    const lists = await Promise.all(irreplaceableLists.map((list) => listFolderEntries(api, `${path}/${list}`)));
    if (lists.flat().length === 0) found.push(name);
  }
  return found;
}

/** Returns false for a mount's root, for folders of secrets or keys, and for mounts that do not exist yet. */
async function isPrunableFolder(api: ApiClient, folder: string, types: JsonObject): Promise<boolean> {
  if (/^(sys|identity|auth\/token)\//.test(folder)) return true;
  const mounts = await listDescribedMounts(api, folder.startsWith('auth/') ? 'sys/auth' : 'sys/mounts', types);
  return mounts.some(
    ({ path, irreplaceableLists }) =>
      folder.startsWith(`${path}/`) &&
      !irreplaceableLists.some((list) => list === '' || `${folder}/`.startsWith(`${path}/${list}/`)),
  );
}

interface DescribedMount {
  /** The mount's key in `sys/mounts` or `sys/auth`. */
  readonly name: string;
  /** The mount's API path, without a trailing slash. */
  readonly path: string;
  readonly irreplaceableLists: readonly string[];
}

/** Lists the mounts whose engines declare which of their data is irreplaceable. Nothing in other mounts is pruned. */
async function listDescribedMounts(
  api: ApiClient,
  table: string,
  types: JsonObject,
): Promise<readonly DescribedMount[]> {
  const isAuth = table === 'sys/auth';
  return Object.entries(await listNonBuiltInMounts(api, table)).flatMap(([name, { type }]) => {
    const { irreplaceableLists: lists } = getNestedObject(types, isAuth ? 'auth' : 'secret', formatValue(type));
    if (!Array.isArray(lists)) return [];
    return [{ name, path: isAuth ? `auth/${name}` : name, irreplaceableLists: lists.map(formatValue) }];
  });
}
