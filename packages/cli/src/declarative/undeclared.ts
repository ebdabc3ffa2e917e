import { defaultPolicyName, defaultPolicyText } from '@lockstep/policy/built-in';
import type { ApiClient } from '../api.ts';
import { formatValue } from '../output.ts';
import { builtInPolicies, listFolderEntries, listResourceNames, listNonBuiltInMounts } from './list-resources.ts';
import { isSameResource } from './lockout/planned-state.ts';
import type { DeclaredResource } from './read-file.ts';

/** Mount types that store secrets, which `--prune` never deletes. */
const secretTypes = new Set(['kv', 'cubbyhole']);
/**
 * For each mount type, the API paths that list its secrets or cryptographic keys. `--prune` never deletes a mount in
 * which any of these lists has entries.
 */
const irreplaceable: { readonly [type: string]: readonly string[] } = {
  kv: ['', 'metadata'],
  transit: ['keys'],
  totp: ['keys'],
  pki: ['keys'],
  ssh: ['issuers'],
};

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
  const found: string[] = [];
  for (const folder of [...folders].toSorted((a, b) => deletionOrder(a) - deletionOrder(b))) {
    const names = await listPrunable(api, folder);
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

async function listPrunable(api: ApiClient, folder: string): Promise<readonly string[]> {
  if (folder === 'sys/mounts') return await mountsWithoutSecrets(api);
  if (isMountTable(folder)) return Object.keys(await listNonBuiltInMounts(api, folder));
  if (!(await isPrunableFolder(api, folder))) return [];
  const names = await listResourceNames(api, folder);
  return folder === 'sys/policies/acl' ? names.filter((name) => !builtInPolicies.has(name)) : names;
}

async function mountsWithoutSecrets(api: ApiClient): Promise<readonly string[]> {
  const found: string[] = [];
  for (const [path, { type }] of Object.entries(await listNonBuiltInMounts(api, 'sys/mounts'))) {
    const lists = await Promise.all(
      (irreplaceable[formatValue(type)] ?? []).map((list) => listFolderEntries(api, `${path}/${list}`)),
    );
    if (lists.flat().length === 0) found.push(path);
  }
  return found;
}

/** Returns false for a mount's root, for folders of secrets or keys, and for mounts that do not exist yet. */
async function isPrunableFolder(api: ApiClient, folder: string): Promise<boolean> {
  if (/^(sys|identity|auth\/token)\//.test(folder)) return true;
  const isAuth = folder.startsWith('auth/');
  const within = isAuth ? folder.slice('auth/'.length) : folder;
  const mounts = await listNonBuiltInMounts(api, isAuth ? 'sys/auth' : 'sys/mounts');
  return Object.entries(mounts).some(
    ([path, { type }]) =>
      within.startsWith(`${path}/`) && within !== `${path}/keys` && !secretTypes.has(formatValue(type)),
  );
}
