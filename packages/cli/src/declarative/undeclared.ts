import type { Api } from '../api.ts';
import { spelled } from '../output.ts';
import { builtInPolicies, entriesIn, listed, mountedAt } from './present.ts';
import type { Declared } from './read-file.ts';

/** Mount types that store secrets, which `--prune` never deletes. */
const secretTypes = new Set(['kv', 'cubbyhole']);
/** List paths of irreplaceable data, by mount type. A mount with any such data is never pruned. */
const irreplaceable: { readonly [type: string]: readonly string[] } = {
  kv: ['', 'metadata'],
  transit: ['keys'],
  totp: ['keys'],
  pki: ['keys'],
  ssh: ['issuers'],
};

/**
 * Returns the paths that `--prune` deletes, in deletion order. Only folders with a declared resource are considered: a
 * file without policies prunes no policies. Entities, secrets and keys are never included.
 */
export async function undeclared(api: Api, declared: readonly Declared[]): Promise<readonly string[]> {
  // The server stores the names of policies, users and some roles in lower case.
  const named = new Set(declared.flatMap(({ path }) => [path, path.replace(/[^/]+$/, (name) => name.toLowerCase())]));
  const folders = new Set(declared.flatMap((one) => folderOf(one)));
  const found: string[] = [];
  for (const folder of [...folders].toSorted((a, b) => rank(a) - rank(b))) {
    const names = await inFolder(api, folder);
    found.push(
      ...names.map((name) => `${folder}/${name}`).filter((path) => !named.has(path) && !isInUse(path, declared)),
    );
  }
  return found;
}

/** Returns whether the cluster file declares a resource inside this mount. */
function isInUse(entry: string, declared: readonly Declared[]): boolean {
  const mount = `${entry.replace(/^sys\/(?:mounts\/|(?=auth\/))/, '')}/`;
  return declared.some(({ path }) => `${path}/`.startsWith(mount));
}

function folderOf({ kind, path }: Declared): readonly string[] {
  if (kind === 'secret' || kind === 'authority' || path.startsWith('identity/entity/')) return [];
  if (kind === 'mount' || kind === 'audit') return [path.split('/').slice(0, 2).join('/')];
  return [path.slice(0, path.lastIndexOf('/'))];
}

/** Ranks folders for deletion: roles first, then the policies that they reference, then mounts. */
function rank(folder: string): number {
  if (isTable(folder)) return 2;
  return folder === 'sys/policies/acl' ? 1 : 0;
}

function isTable(folder: string): boolean {
  return ['sys/mounts', 'sys/auth', 'sys/audit'].includes(folder);
}

async function inFolder(api: Api, folder: string): Promise<readonly string[]> {
  if (folder === 'sys/mounts') return await mountsWithoutSecrets(api);
  if (isTable(folder)) return Object.keys(await mountedAt(api, folder));
  if (!(await isForObjects(api, folder))) return [];
  const names = await listed(api, folder);
  return folder === 'sys/policies/acl' ? names.filter((name) => !builtInPolicies.has(name)) : names;
}

async function mountsWithoutSecrets(api: Api): Promise<readonly string[]> {
  const found: string[] = [];
  for (const [path, { type }] of Object.entries(await mountedAt(api, 'sys/mounts'))) {
    const lists = await Promise.all(
      (irreplaceable[spelled(type)] ?? []).map((list) => entriesIn(api, `${path}/${list}`)),
    );
    if (lists.flat().length === 0) found.push(path);
  }
  return found;
}

/** Returns false for a mount's root, for folders of secrets or keys, and for mounts that do not exist yet. */
async function isForObjects(api: Api, folder: string): Promise<boolean> {
  if (/^(sys|identity|auth\/token)\//.test(folder)) return true;
  const isAuth = folder.startsWith('auth/');
  const within = isAuth ? folder.slice('auth/'.length) : folder;
  const mounts = await mountedAt(api, isAuth ? 'sys/auth' : 'sys/mounts');
  return Object.entries(mounts).some(
    ([path, { type }]) => within.startsWith(`${path}/`) && within !== `${path}/keys` && !secretTypes.has(spelled(type)),
  );
}
