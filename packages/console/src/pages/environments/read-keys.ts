// Reads the names of the secrets and keys in an environment. It requests only lists and subkeys, which have no values.
import { asObject, asString, asStringArray } from '../../api/fields.ts';
import { buildKvApiPath, buildKvPolicyPath, type KvMount, listSecretFolder } from '../../api/kv.ts';
import { trimSlashes } from '../../api/mounts.ts';
import { encodePath, hasStatus } from '../../api/request.ts';
import type { Session } from '../../api/session.ts';
import { toApiError } from '../../api/use-query.ts';
import { buildLink } from '../../router.ts';

/** Limits on the requests for one environment. */
const foldersMax = 20;
const namesPerFolderMax = 1_000;
const failuresMax = 3;

type Unknown = { readonly kind: 'denied' | 'failed' | 'unsupported'; readonly reason: string };

/** What an environment has of one secret. `href` is the secret's page, if that is in the selected namespace. */
export type SecretKeys = (
  | { readonly kind: 'present'; readonly keys: ReadonlySet<string>; readonly mount: KvMount; readonly path: string }
  | { readonly kind: 'missing' | 'deleted' | 'destroyed' }
  | Unknown
) & {
  readonly href?: string;
  /** Present if the token may add keys to the secret. */
  readonly target?: { readonly mount: KvMount; readonly path: string };
};

/** `base` is relative to the mount, and has no final slash. The mount's path may start with a child namespace. */
type Location = { readonly kind: 'found'; readonly mount: KvMount; readonly base: string };

export interface Environment {
  readonly path: string;
  readonly location: Location | Unknown;
  /** The secrets below `path`, relative to it. The empty name stands for a secret at `path` itself. */
  readonly names: readonly string[];
  /** The reasons for which `names` may be incomplete. */
  readonly gaps: readonly string[];
}

/** Lists the secrets of the mount, folder or secret at `path`. A failure becomes a gap. */
export async function listEnvironment(session: Session, path: string, signal: AbortSignal): Promise<Environment> {
  const location = await locate(session, trimSlashes(path), signal);
  if (location.kind !== 'found') return { path, location, names: [], gaps: [location.reason] };
  const { mount, base } = location;
  const folders = [''];
  const names = new Set<string>();
  const gaps = new Set<string>();
  try {
    // The loop also visits the folders that it appends.
    for (const [at, folder] of folders.entries()) {
      if (at === foldersMax) break;
      const options = { signal, limit: namesPerFolderMax };
      const listing = await listSecretFolder(scopeTo(session, mount), mount, `${base && `${base}/`}${folder}`, options);
      if (!listing.isListed) gaps.add('you may not list every folder, so it may have other secrets');
      if (listing.names.length >= namesPerFolderMax)
        gaps.add(`only ${namesPerFolderMax} names of a folder were listed`);
      for (const name of listing.names) {
        if (name.endsWith('/')) folders.push(folder + name);
        else names.add(folder + name);
      }
    }
  } catch (error) {
    gaps.add(`the listing failed: ${toApiError(error).message}`);
  }
  if (folders.length > foldersMax) gaps.add(`only ${foldersMax} folders were listed; compare a subfolder`);
  if (!path.endsWith('/')) {
    const own = await readKeys(session, location, '', signal);
    // A rule for a folder's contents does not cover the folder's own name, so that denial adds no row.
    if (own.kind === 'denied' && names.size === 0) gaps.add(own.reason);
    if (own.kind !== 'missing' && own.kind !== 'denied') names.add('');
  }
  return { path, location, names: [...names], gaps: [...gaps] };
}

/** Reads the keys of secrets, one at a time. After `failuresMax` failures, the others fail without a request. */
export async function readEnvironmentKeys(
  session: Session,
  { location }: Environment,
  names: readonly string[],
  signal: AbortSignal,
): Promise<readonly SecretKeys[]> {
  if (location.kind !== 'found') return names.map(() => location);
  const results: SecretKeys[] = [];
  for (const name of names) {
    const failures = results.filter(({ kind }) => kind === 'failed');
    results.push(failures[failuresMax - 1] ?? (await readKeys(session, location, name, signal)));
  }
  return results;
}

async function locate({ request }: Session, path: string, signal: AbortSignal): Promise<Location | Unknown> {
  try {
    const { data } = await request(`sys/internal/ui/mounts/${encodePath(path)}`, { signal });
    // In another engine, a read below `subkeys/` could return a value.
    if (data['type'] !== 'kv' || asObject(data['options'])['version'] !== '2')
      return { kind: 'unsupported', reason: 'only a KV version 2 mount lists keys without their values' };
    const mount = { path: trimSlashes(asString(data['path'])), description: '', isVersioned: true };
    return { kind: 'found', mount, base: path.slice(mount.path.length + 1) };
  } catch (error) {
    if (hasStatus(error, 403))
      return { kind: 'denied', reason: 'the mount does not exist, or you have no access to it' };
    return { kind: 'failed', reason: toApiError(error).message };
  }
}

async function readKeys(
  session: Session,
  { mount, base }: Location,
  name: string,
  signal: AbortSignal,
): Promise<SecretKeys> {
  const path = [base, name].filter((part) => part !== '').join('/');
  if (path === '') return { kind: 'missing' };
  const rule = buildKvPolicyPath(mount, 'subkeys', name === '' ? base : `${base && `${base}/`}*`);
  const denied: Unknown = { kind: 'denied', reason: `to see all keys without their values, you need read on ${rule}` };
  const { can } = scopeTo(session, mount).permissions;
  // A request that is certain to be denied would only add to the audit log.
  if (!can(buildKvPolicyPath(mount, 'subkeys', path), 'read')) return denied;
  const link = isInNamespace(session, mount) ? { href: buildLink('secrets', [mount.path, ...path.split('/')]) } : {};
  const dataPath = buildKvPolicyPath(mount, 'data', path);
  const offer = (capability: 'create' | 'update'): Pick<SecretKeys, 'target'> =>
    can(dataPath, 'read') && can(dataPath, capability) ? { target: { mount, path } } : {};
  try {
    const { data } = await session.request(buildKvApiPath(mount, 'subkeys', path), { query: { depth: 1 }, signal });
    return {
      kind: 'present',
      keys: new Set(Object.keys(asObject(data['subkeys']))),
      mount,
      path,
      ...link,
      ...offer('update'),
    };
  } catch (error) {
    const { status, body, message } = toApiError(error);
    if (status === 403) return denied;
    const { destroyed } = asObject(asObject(body['data'])['metadata']);
    if (status === 404 && destroyed !== undefined)
      return { kind: destroyed === true ? 'destroyed' : 'deleted', ...link };
    // The 404 of an unknown mount has a message, and that of a proxy has no list of errors.
    const isMissing = status === 404 && 'errors' in body && asStringArray(body['errors']).length === 0;
    return isMissing ? { kind: 'missing', ...link, ...offer('create') } : { kind: 'failed', reason: message };
  }
}

const isInNamespace = ({ mounts }: Session, mount: KvMount): boolean => mounts.some(({ path }) => path === mount.path);

/** The session lacks the policies that a child namespace gives to the token, so only the server can decide there. */
function scopeTo(session: Session, mount: KvMount): Session {
  return isInNamespace(session, mount)
    ? session
    : { ...session, permissions: { ...session.permissions, can: () => true } };
}
