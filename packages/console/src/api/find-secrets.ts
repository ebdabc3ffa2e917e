import { asNumber, asObject, asString, asStringArray } from './fields.ts';
import {
  buildKvApiPath,
  buildKvPolicyPath,
  type KvMount,
  kvTypes,
  listGrantedNames,
  listKvMounts,
  listSecretFolder,
  readSecret,
} from './kv.ts';
import { listManagedMounts } from './mounts.ts';
import { hasStatus } from './request.ts';
import type { Session } from './session.ts';

export interface SecretMatch {
  readonly mount: string;
  readonly name: string;
  /** The custom metadata that matched, or an empty string if the name matched. */
  readonly matchedMetadata: string;
  /** False if only a policy names the secret, so that it may not exist. */
  readonly isConfirmed: boolean;
}

export interface SearchResult {
  readonly found: readonly SecretMatch[];
  /** True if the search stopped because it had more than {@link matchesMax} matches. */
  readonly isTruncated: boolean;
  /** The number of secrets whose custom metadata the token may not read. */
  readonly nameOnlyCount: number;
  /** Folders that the token may not list. Only a complete name, or one that a policy mentions, is found in them. */
  readonly unlisted: readonly string[];
  /** False if a mount may be hidden from the token. */
  readonly hasAllMounts: boolean;
}

export interface SearchRequest {
  readonly text: string;
  /** Limits the search to a folder and its subfolders. */
  readonly scope: { readonly mount: string; readonly folder: string } | undefined;
}

interface Folder {
  readonly mount: KvMount;
  readonly folder: string;
}

interface Search {
  readonly session: Session;
  readonly signal: AbortSignal;
  readonly spellings: readonly string[];
  readonly pending: Folder[];
  readonly found: Map<string, SecretMatch>;
  readonly unlisted: Set<string>;
  nameOnlyCount: number;
  triedFolderCount: number;
}

export const matchesMax = 200;
const namesPerPage = 1_000;
/** Maximum number of folders searched concurrently. */
const concurrency = 8;
/** Maximum number of unlisted folders in which the search text is tried as a name. Each try is an audited read. */
const triedFoldersMax = 20;

/**
 * Searches the names and custom metadata of all secrets that the token can list or its policies name, ignoring case.
 */
export async function findSecrets(
  session: Session,
  { text, scope }: SearchRequest,
  signal: AbortSignal,
): Promise<SearchResult> {
  const mounts = (await listKvMounts(session, signal)).filter(({ path }) => path === (scope?.mount ?? path));
  const search: Search = {
    session,
    signal,
    spellings: listSpellings(session.mounts, text),
    pending: mounts.map((mount) => ({ mount, folder: scope?.folder ?? '' })),
    found: new Map(),
    unlisted: new Set(),
    nameOnlyCount: 0,
    triedFolderCount: 0,
  };
  while (search.pending.length > 0 && !isFull(search))
    await Promise.all(search.pending.splice(0, concurrency).map((folder) => searchFolder(search, folder)));
  const found = [...search.found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, match]) => match);
  return {
    found: found.slice(0, matchesMax),
    isTruncated: isFull(search),
    nameOnlyCount: search.nameOnlyCount,
    unlisted: [...search.unlisted].sort(),
    hasAllMounts: scope === undefined ? await includesAllMounts(session, mounts, signal) : mounts.length > 0,
  };
}

/** Returns false if the token may not list all mounts. */
async function includesAllMounts(session: Session, mounts: readonly KvMount[], signal: AbortSignal): Promise<boolean> {
  const { mounts: all, isComplete } = await listManagedMounts(session, 'secret', signal);
  const paths = new Set(mounts.map(({ path }) => path));
  return isComplete && all.every(({ path, type }) => paths.has(path) || !kvTypes.includes(type));
}

/** Removes what comes with a pasted path: the spaces around it, and a leading `/` or `/v1/`. */
export function normalizeSearchText(text: string): string {
  return text.trim().replace(/^\/+(v1\/)?/, '');
}

/** Returns the text, after its short form if it is the API path of a versioned secret. A folder may be named `data`. */
export function listSpellings(mounts: Session['mounts'], text: string): readonly string[] {
  const mount = mounts.find(({ path, type }) => type === 'kv-v2' && text.startsWith(`${path}/`));
  if (mount === undefined) return [text];
  return [...new Set([mount.path + text.slice(mount.path.length).replace(/^\/(meta)?data\//, '/'), text])];
}

const isFull = ({ found }: Search): boolean => found.size > matchesMax;

async function searchFolder(search: Search, place: Folder): Promise<void> {
  const { mount, folder } = place;
  if (!search.session.permissions.can(buildKvPolicyPath(mount, 'metadata', folder), 'list'))
    return await searchUnlistedFolder(search, place);
  const needles = listNeedles(search, mount);
  // The server searches neither a version 1 mount nor for an empty text.
  if (!mount.isVersioned || needles.includes('')) return await searchListing(search, place);
  let nameOnlyCount = 0;
  for (const needle of needles) {
    const count = await searchOnServer(search, place, needle).catch((error: unknown) =>
      hasStatus(error, 403) ? undefined : Promise.reject(error),
    );
    if (count === undefined) return await searchListing(search, place);
    // Each needle examines the same secrets.
    nameOnlyCount = Math.max(nameOnlyCount, count);
  }
  search.nameOnlyCount += nameOnlyCount;
}

/** Returns the texts to look for in a mount. The start of a spelling may belong to the mount's path or to a name. */
function listNeedles({ spellings }: Search, mount: KvMount): readonly string[] {
  return [...new Set(spellings.flatMap((spelling) => [removeMountPath(spelling, mount), spelling]))];
}

/** Removes the longest start of `text` with which the mount's path ends, ignoring case. */
function removeMountPath(text: string, mount: KvMount): string {
  const path = `${mount.path}/`.toLowerCase();
  if (text.includes('/') && path.includes(text.toLowerCase())) return '';
  for (let end = Math.min(text.length, path.length); end > 0; end--)
    if (path.endsWith(text.slice(0, end).toLowerCase())) return text.slice(end);
  return text;
}

/**
 * Searches a folder with its subfolders. Returns the number of secrets that were searched only by name, or undefined if
 * the server has ignored the search, as the source Vault of a migration does.
 */
async function searchOnServer(search: Search, { mount, folder }: Folder, needle: string): Promise<number | undefined> {
  const { session, signal } = search;
  let nameOnlyCount = 0;
  let after: string | undefined;
  do {
    const query = { list: 'true', search: needle, limit: matchesMax + 1, after };
    const response = await session
      .request(buildKvApiPath(mount, 'metadata', folder), { query, signal, showsOwnWarnings: true })
      .catch((error: unknown) => (hasStatus(error, 404) ? undefined : Promise.reject(error)));
    if (response === undefined) break;
    const { data } = response;
    if (!('searched' in data)) return undefined;
    for (const name of asStringArray(data['keys'])) {
      const [entry] = Object.entries(asObject(asObject(asObject(data['key_info'])[name])['custom_metadata']));
      addIfMatching(search, { mount: mount.path, name: folder + name, matchedMetadata: entry?.join(' ') ?? '' });
    }
    for (const name of asStringArray(data['unlisted_folders'])) {
      const path = `${mount.path}/${folder}${name}`;
      if (!search.unlisted.has(path)) await searchUnlistedFolder(search, { mount, folder: folder + name });
    }
    nameOnlyCount += asNumber(data['searched_by_name_only']);
    after = asString(data['next_after']) || undefined;
  } while (after !== undefined && !isFull(search));
  return nameOnlyCount;
}

async function searchListing(search: Search, place: Folder): Promise<void> {
  const { session, signal } = search;
  let after: string | undefined;
  do {
    const options = { signal, limit: namesPerPage, after };
    const { names, isListed } = await listSecretFolder(session, place.mount, place.folder, options);
    if (!isListed) return await searchUnlistedFolder(search, place);
    // The source Vault ignores `limit` and `after`, and returns all names each time.
    if (names.at(-1) === after) return;
    visitNames(search, place, names, true);
    if (place.mount.isVersioned) search.nameOnlyCount += names.filter((name) => !name.endsWith('/')).length;
    after = names.length === namesPerPage ? names.at(-1) : undefined;
  } while (after !== undefined && !isFull(search));
}

/** Searches the names that the token's policies mention, and tries the text as a complete name. */
async function searchUnlistedFolder(search: Search, place: Folder): Promise<void> {
  const { mount, folder } = place;
  const { names, patterns } = listGrantedNames(search.session, mount, folder);
  search.unlisted.add(`${mount.path}/${folder}`);
  visitNames(search, place, names, false);
  if (patterns.length === 0 || search.triedFolderCount === triedFoldersMax) return;
  search.triedFolderCount += 1;
  for (const needle of listNeedles(search, mount)) {
    const name = folder + removePrefix(needle, folder);
    const match = { mount: mount.path, name, matchedMetadata: '', isConfirmed: true };
    if (isMatching(search, match) && (await isReadable(search, mount, name)))
      search.found.set(`${mount.path}/${name}`, match);
  }
}

function visitNames(search: Search, { mount, folder }: Folder, names: readonly string[], isConfirmed: boolean): void {
  for (const name of names) {
    if (name.endsWith('/')) search.pending.push({ mount, folder: folder + name });
    else addIfMatching(search, { mount: mount.path, name: folder + name, matchedMetadata: '' }, isConfirmed);
  }
}

/** The server compares the text without the mount's path, so its matches are checked too. */
function addIfMatching(search: Search, match: Omit<SecretMatch, 'isConfirmed'>, isConfirmed = true): void {
  const path = `${match.mount}/${match.name}`;
  if (isMatching(search, match) && !search.found.has(path)) search.found.set(path, { ...match, isConfirmed });
}

function isMatching({ spellings }: Search, match: Omit<SecretMatch, 'isConfirmed'>): boolean {
  const path = `${match.mount}/${match.name}`;
  return spellings.some((spelling) =>
    [spelling.includes('/') ? path : match.name, match.matchedMetadata].some((text) =>
      text.toLowerCase().includes(spelling.toLowerCase()),
    ),
  );
}

function removePrefix(text: string, prefix: string): string {
  return text.startsWith(prefix) ? text.slice(prefix.length) : text;
}

async function isReadable({ session, signal }: Search, mount: KvMount, name: string): Promise<boolean> {
  if (!session.permissions.can(buildKvPolicyPath(mount, 'data', name), 'read')) return false;
  try {
    await readSecret(session, mount, name, { signal });
    return true;
  } catch (error) {
    if (hasStatus(error, 400, 403, 404)) return false;
    throw error;
  }
}
