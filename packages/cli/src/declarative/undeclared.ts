import type { Api } from '../api.ts';
import { spelled } from '../output.ts';
import { builtInPolicies, entriesIn, listed, mountedAt } from './present.ts';
import type { Declared } from './read-file.ts';

/** What lies there are secrets: `--prune` never deletes one. */
const secretTypes = new Set(['kv', 'cubbyhole']);
/** By the type of a mount: the lists of what can't be made again. A mount with an entry in one of them stays. */
const irreplaceable: { readonly [type: string]: readonly string[] } = {
  kv: ['', 'metadata'],
  transit: ['keys'],
  totp: ['keys'],
  pki: ['keys'],
  ssh: ['issuers'],
};

/**
 * Paths of what is there and not declared, in folders of which the file names something: a file with one policy speaks
 * for all policies, one without any for none. Entities, secrets and keys are never among them. In the order in which they can go.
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

/** A mount that the file writes into. */
function isInUse(entry: string, declared: readonly Declared[]): boolean {
  const mount = `${entry.replace(/^sys\/(?:mounts\/|(?=auth\/))/, '')}/`;
  return declared.some(({ path }) => `${path}/`.startsWith(mount));
}

function folderOf({ kind, path }: Declared): readonly string[] {
  if (kind === 'secret' || kind === 'authority' || path.startsWith('identity/entity/')) return [];
  if (kind === 'mount' || kind === 'audit') return [path.split('/').slice(0, 2).join('/')];
  return [path.slice(0, path.lastIndexOf('/'))];
}

/** Roles go before the policies that they name, and these before the mounts. */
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

/** Not a mount's own folder, not one for secrets, and not one that is still to be made. */
async function isForObjects(api: Api, folder: string): Promise<boolean> {
  if (/^(sys|identity|auth\/token)\//.test(folder)) return true;
  const isAuth = folder.startsWith('auth/');
  const within = isAuth ? folder.slice('auth/'.length) : folder;
  const mounts = await mountedAt(api, isAuth ? 'sys/auth' : 'sys/mounts');
  return Object.entries(mounts).some(
    ([path, { type }]) => within.startsWith(`${path}/`) && within !== `${path}/keys` && !secretTypes.has(spelled(type)),
  );
}
