import type { JsonObject } from '@lockstep/client/client';
import { defaultPolicyName, defaultPolicyText } from '@lockstep/policy/built-in';
import { getObjectField, getStringArrayField } from '@lockstep/contract/json';
import { normalizeDnsName } from '@lockstep/contract/dns-name';
import type { ApiClient } from '../../../connection/api.ts';
import { readEngineTypes } from '../../../api/mounts/engine-types.ts';
import { createLocalError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { parseIdentityPath } from '../identity-names.ts';
import { isPluginMount } from '../kinds/plugins.ts';
import { readIfExists } from '../kinds/resource-handler.ts';
import {
  builtInPolicies,
  hasEntries,
  listFolderEntries,
  listResourceNames,
  listNonBuiltInMounts,
} from '../list-resources.ts';
import { isSameResource } from '../lockout/planned-state.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { listDerivedPaths } from '../services/derived-paths.ts';
import { normalizePath } from '../unique-resources.ts';
import { getNestedObject, listWritablePaths } from '../writable-paths.ts';

export interface UndeclaredResource {
  readonly path: string;
  /** The path that lists it. A resource's name may contain slashes. */
  readonly collection: string;
  /** What a deletion removes besides the resource's settings. */
  readonly loses?: string | undefined;
  /** True if declaring the resource again would not restore what it `loses`. */
  readonly isIrreplaceable: boolean;
}

type Loss = Omit<UndeclaredResource, 'path' | 'collection'>;
const noLoss: Loss = { isIrreplaceable: false };
export const loginLoss: Loss = { loses: 'the access that it gives, and any credentials', isIrreplaceable: false };
const pluginLoss: Loss = { loses: 'data that its plugin does not describe', isIrreplaceable: true };

/** The collections of built-in mounts that are pruned. Namespaces, their limits and MFA methods are not among them. */
const builtInCollections: ReadonlyMap<string, Loss> = new Map([
  ['auth/token/roles', noLoss],
  ['identity/group/name', { loses: 'its ID, members and alias', isIrreplaceable: false }],
  [
    'identity/mfa/login-enforcement',
    { loses: 'the second factor of the logins that it covers', isIrreplaceable: false },
  ],
  ['identity/oidc/assignment', noLoss],
  ['identity/oidc/client', { loses: 'its ID, secret and refresh tokens', isIrreplaceable: true }],
  ['identity/oidc/key', { loses: 'signing keys', isIrreplaceable: true }],
  ['identity/oidc/provider', noLoss],
  ['identity/oidc/role', noLoss],
  ['identity/oidc/scope', noLoss],
  [
    'sys/access-rules',
    { loses: 'its open requests and the temporary access of their requesters', isIrreplaceable: false },
  ],
  ['sys/enrollment-rules', { loses: 'the enrollment of new and restarted machines', isIrreplaceable: false }],
  ['sys/events/webhooks', { loses: 'its secret and undelivered events', isIrreplaceable: true }],
  ['sys/policies/acl', { loses: 'the access that it gives to existing tokens', isIrreplaceable: false }],
  ['sys/policies/password', noLoss],
  ['sys/quotas/lease-count', noLoss],
  ['sys/quotas/rate-limit', noLoss],
  [
    'sys/service-owners',
    { loses: "its group's right to write services, and the limits on their tokens", isIrreplaceable: false },
  ],
  ['sys/services', { loses: 'its policy, roles and tokens', isIrreplaceable: false }],
]);

/** The OIDC provider's resources that cannot be deleted, with their initial fields. */
export const builtInOidcResources: ReadonlyMap<string, JsonObject> = new Map([
  ['identity/oidc/assignment/allow_all', { entity_ids: ['*'], group_ids: ['*'] }],
  ['identity/oidc/provider/default', { allowed_client_ids: ['*'] }],
]);

/**
 * Returns the undeclared resources of one namespace, in deletion order. Only folders with a declared resource are
 * considered: a file without policies prunes no policies. Entities and KV secrets are never included.
 *
 * @param types - The server's engine types.
 */
export async function findUndeclaredResources(
  api: ApiClient,
  declared: readonly DeclaredResource[],
  types: JsonObject,
): Promise<readonly UndeclaredResource[]> {
  const isDeclared = createDeclarationTest(declared);
  const isUsed = createUsageTest(declared);
  const isUnused = (path: string): boolean => !isDeclared(path) && !isUsed(path);
  const folders = new Set(declared.flatMap((item) => getManagedFolder(item)));
  const found: UndeclaredResource[] = [];
  for (const folder of [...folders].toSorted((a, b) => deletionOrder(a) - deletionOrder(b))) {
    if (folder === 'sys/mounts' || folder === 'sys/auth') {
      for (const mount of await listDescribedMounts(api, folder, types))
        if (isUnused(mount.entry))
          found.push({ path: mount.entry, collection: folder, ...(await findMountLoss(api, mount)) });
      continue;
    }
    for (const resource of await listCollection(api, folder, types)) if (isUnused(resource.path)) found.push(resource);
  }
  return found;
}

/**
 * Returns a function that tells whether a mount, or a role with paths of its own, is in use: the file declares a
 * resource inside it, or a service needs one.
 */
export function createUsageTest(declared: readonly DeclaredResource[]): (path: string) => boolean {
  const paths = declared.flatMap(({ kind, path }) => (kind === 'identity' ? [] : path));
  const servicePaths = declared.flatMap(({ service }) =>
    service === undefined ? [] : [...listDerivedPaths(service), ...service.sources.map(({ path }) => path)],
  );
  const used = new Set([...paths, ...servicePaths.map(getFolder)].flatMap(listFoldersAndSelf));
  return (path) => used.has(path) || used.has(path.replace(/^sys\/(?:mounts\/|(?=auth\/))/, ''));
}

/**
 * Throws if `path` is a mount that now holds irreplaceable data. A client may have written to it since the plan was
 * built, for example while `apply` waited for confirmation.
 */
export async function requireReplaceableMount(api: ApiClient, path: string): Promise<void> {
  const table = (['sys/mounts', 'sys/auth'] as const).find((name) => path.startsWith(`${name}/`));
  if (table === undefined) return;
  const mounts = await listDescribedMounts(api, table, await readEngineTypes(api));
  const mount = mounts.find(({ entry }) => entry === path);
  const { isIrreplaceable, loses } = mount === undefined ? noLoss : await findMountLoss(api, mount);
  if (isIrreplaceable)
    throw createLocalError(
      `${api.namespace}${path} was kept, because deleting it now loses ${loses}`,
      'Run apply again.',
    );
}

/**
 * Returns a function that tells whether the file declares a path that the server has listed.
 *
 * @param listed - Paths that the server has listed. A declared path among them matches no other spelling.
 */
export function createDeclarationTest(
  declared: readonly DeclaredResource[],
  listed: ReadonlySet<string> = new Set(),
): (path: string) => boolean {
  // The server stores the names of policies, users and some roles in lower case, and ignores the case of identities.
  const paths = new Set(
    declared.flatMap(({ path }) =>
      listed.has(path)
        ? path
        : [
            path,
            normalizePath(path),
            path.replace(/(?<=^|\/)[^/]+$/, (name) => name.toLowerCase()),
            path.replace(/(?<=\/zones\/)[^/]+$/, normalizeDnsName),
          ],
    ),
  );
  return (path) => paths.has(path) || (/^identity\/(entity|group)\//.test(path) && paths.has(path.toLowerCase()));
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

export function getFolder(path: string): string {
  const { name } = parseIdentityPath(path) ?? {};
  return path.slice(0, name === undefined ? path.lastIndexOf('/') : -name.length - 1);
}

function listFoldersAndSelf(path: string): readonly string[] {
  return path.split('/').map((_, index, segments) => segments.slice(0, index + 1).join('/'));
}

function getManagedFolder({ kind, path }: DeclaredResource): readonly string[] {
  if (kind === 'secret' || kind === 'authority') return [];
  return [kind === 'mount' || kind === 'audit' ? path.split('/').slice(0, 2).join('/') : getFolder(path)];
}

/**
 * Ranks folders for deletion: services first, then roles, then the policies and keys that they reference, then mounts.
 */
function deletionOrder(folder: string): number {
  if (folder === 'sys/services') return -1;
  if (['sys/mounts', 'sys/auth', 'sys/audit'].includes(folder)) return 2;
  return /^(?:sys\/policies\/acl|identity\/oidc\/(?:key|assignment|scope))$/.test(folder) ? 1 : 0;
}

async function listCollection(
  api: ApiClient,
  folder: string,
  types: JsonObject,
): Promise<readonly UndeclaredResource[]> {
  if (folder === 'sys/audit')
    return Object.keys(await listNonBuiltInMounts(api, folder)).map((name) => ({
      path: `${folder}/${name}`,
      collection: folder,
      loses: 'its future audit lines',
      isIrreplaceable: false,
    }));
  const isBuiltIn = /^(sys|identity|auth\/token)\//.test(folder);
  const loss = isBuiltIn ? builtInCollections.get(folder) : await findCollectionLoss(api, folder, types);
  if (loss === undefined) return [];
  // The name of a group may end with a slash.
  return (await (folder === 'identity/group/name' ? listFolderEntries : listResourceNames)(api, folder))
    .filter((name) => folder !== 'sys/policies/acl' || !builtInPolicies.has(name))
    .filter((name) => !builtInOidcResources.has(`${folder}/${name}`))
    .filter((name) => `${folder}/${name}` !== 'identity/oidc/key/default')
    .map((name) => ({ path: `${folder}/${name}`, collection: folder, ...loss }));
}

/**
 * Returns undefined if a folder is not pruned: a mount's root, and any folder of a mount that does not exist yet, whose
 * engine declares nothing, or that is irreplaceable as a whole.
 */
async function findCollectionLoss(api: ApiClient, folder: string, types: JsonObject): Promise<Loss | undefined> {
  const mounts = await listDescribedMounts(api, folder.startsWith('auth/') ? 'sys/auth' : 'sys/mounts', types);
  const mount = mounts.find(({ path }) => folder.startsWith(`${path}/`));
  if (mount?.isPlugin === true)
    return (await listWritablePaths(api)).some((path) => path.isFolder && path.folder === folder)
      ? pluginLoss
      : undefined;
  const lists = mount && getObjectField(mount.engine, 'irreplaceableLists');
  if (mount === undefined || lists === undefined || '' in lists) return undefined;
  const list = Object.keys(lists).find((name) => `${folder}/`.startsWith(`${mount.path}/${name}/`));
  return list === undefined ? noLoss : { loses: formatValue(lists[list]), isIrreplaceable: true };
}

async function findMountLoss(api: ApiClient, { path, engine }: DescribedMount): Promise<Loss> {
  const lists = getObjectField(engine, 'irreplaceableLists');
  if (lists === undefined) return { loses: 'data that its engine does not describe', isIrreplaceable: true };
  const found = new Set<string>();
  for (const [list, noun] of Object.entries(lists))
    if (await hasEntries(api, `${path}/${list}`)) found.add(formatValue(noun));
  for (const name of getStringArrayField(engine, 'secretConfigurations'))
    if ((await readIfExists(api, `${path}/${name}`)) !== undefined) found.add(`any secrets in ${name}`);
  if (found.size > 0) return { loses: [...found].join(', '), isIrreplaceable: true };
  const loses = path.startsWith('auth/') ? 'its roles, tokens and aliases' : 'its roles and leases';
  return { loses, isIrreplaceable: false };
}

interface DescribedMount {
  /** The mount's path in `sys/mounts` or `sys/auth`. */
  readonly entry: string;
  /** The mount's API path, without a trailing slash. */
  readonly path: string;
  /** The server's description of the mount's engine type. Empty if it has none. */
  readonly engine: JsonObject;
  readonly isPlugin: boolean;
}

export async function listDescribedMounts(
  api: ApiClient,
  table: 'sys/mounts' | 'sys/auth',
  types: JsonObject,
): Promise<readonly DescribedMount[]> {
  const isAuth = table === 'sys/auth';
  return Object.entries(await listNonBuiltInMounts(api, table)).map(([name, mount]) => ({
    entry: `${table}/${name}`,
    path: isAuth ? `auth/${name}` : name,
    engine: isPluginMount(mount) ? {} : getNestedObject(types, isAuth ? 'auth' : 'secret', formatValue(mount['type'])),
    isPlugin: isPluginMount(mount),
  }));
}
