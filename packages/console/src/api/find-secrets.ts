import { hasStatus } from './request.ts';
import { type JsonObject, asObject, asStringArray } from './fields.ts';
import { type KvMount, listKvMounts, buildKvApiPath, buildKvPolicyPath, listSecretFolder, readSecret } from './kv.ts';
import type { Session } from './session.ts';

export interface SecretMatch {
  readonly mount: string;
  readonly name: string;
  /** The custom metadata that matched, or an empty string if the name matched. */
  readonly matchedMetadata: string;
}

export interface SearchProgress {
  readonly found: readonly SecretMatch[];
  readonly scanned: number;
  /** Folders that the token may use but not list. Only an exact name is found in them. */
  readonly unlisted: readonly string[];
}

interface SearchOptions {
  readonly signal: AbortSignal;
  readonly onProgress: (progress: SearchProgress) => void;
}

const pageSize = 1_000;
/** Maximum number of folders listed concurrently. */
const listConcurrency = 8;
/** Maximum number of unlisted folders in which the search text is tried as a name. Each try is an audited read. */
const triedFoldersMax = 20;

/**
 * Searches the names and custom metadata of all secrets that the token can list or its policies name, ignoring case.
 */
export async function findSecrets(
  session: Session,
  searchText: string,
  { signal, onProgress }: SearchOptions,
): Promise<void> {
  const spellings = listSpellings(session.mounts, searchText);
  const needle = searchText.toLowerCase();
  const found = new Map<string, SecretMatch>();
  const add = ({ path }: KvMount, name: string, matchedMetadata = ''): void => {
    found.set(`${path}/${name}`, { mount: path, name, matchedMetadata });
  };
  const unlisted: string[] = [];
  let scanned = 0;
  const folders = (await listKvMounts(session, signal)).map((mount) => ({ mount, folder: '' }));
  const walk = async (): Promise<void> => {
    for (let next = folders.shift(); next !== undefined; next = folders.shift()) {
      const { mount, folder } = next;
      const { entries, isComplete } = await listFolder(session, mount, folder, signal);
      for (const { name, notes } of entries) {
        const path = `${folder}${name}`;
        if (name.endsWith('/')) {
          folders.push({ mount, folder: path });
          continue;
        }
        scanned += 1;
        const note = notes.find((item) => item.toLowerCase().includes(needle));
        const text = `${needle.includes('/') ? `${mount.path}/` : ''}${path}`.toLowerCase();
        if (spellings.some((spelling) => text.includes(spelling.toLowerCase()))) add(mount, path);
        else if (note !== undefined) add(mount, path, note);
      }
      if (!isComplete && unlisted.push(`${mount.path}/${folder}`) <= triedFoldersMax) {
        for (const spelling of spellings) {
          const name = folder + removePrefix(removePrefix(spelling, `${mount.path}/`), folder);
          if (await isReadable(session, mount, name, signal)) add(mount, name);
        }
      }
      signal.throwIfAborted();
      onProgress({ found: [...found.values()], scanned, unlisted: [...unlisted] });
    }
  };
  // A worker exits if the queue is empty, even though another may still add folders. Repeat until none remain.
  while (folders.length > 0) await Promise.all(Array.from({ length: listConcurrency }, walk));
}

/** Returns the text, after its short form if it is the API path of a versioned secret. A folder may be named `data`. */
export function listSpellings(mounts: Session['mounts'], text: string): readonly string[] {
  const mount = mounts.find(({ path, type }) => type === 'kv-v2' && text.startsWith(`${path}/`));
  if (mount === undefined) return [text];
  return [...new Set([mount.path + text.slice(mount.path.length).replace(/^\/(meta)?data\//, '/'), text])];
}

function removePrefix(text: string, prefix: string): string {
  return text.startsWith(prefix) ? text.slice(prefix.length) : text;
}

async function isReadable(session: Session, mount: KvMount, name: string, signal: AbortSignal): Promise<boolean> {
  if (!session.permissions.can(buildKvPolicyPath(mount, 'data', name), 'read')) return false;
  try {
    await readSecret(session, mount, name, { signal });
    return true;
  } catch (error) {
    if (hasStatus(error, 400, 403, 404)) return false;
    throw error;
  }
}

interface Entry {
  readonly name: string;
  /** Custom metadata entries, each formatted as `key value`. */
  readonly notes: readonly string[];
}

async function listFolder(
  session: Session,
  mount: KvMount,
  folder: string,
  signal: AbortSignal,
): Promise<{ readonly entries: readonly Entry[]; readonly isComplete: boolean }> {
  try {
    if (mount.isVersioned && session.permissions.can(buildKvPolicyPath(mount, 'detailed-metadata', folder), 'list'))
      return { entries: await listWithMetadata(session, mount, folder, signal), isComplete: true };
  } catch (error) {
    if (!hasStatus(error, 403, 404)) throw error;
  }
  const { names, patterns } = await listSecretFolder(session, mount, folder, { signal });
  return { entries: names.map((name) => ({ name, notes: [] })), isComplete: patterns.length === 0 };
}

async function listWithMetadata(
  session: Session,
  mount: KvMount,
  folder: string,
  signal: AbortSignal,
): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  for (;;) {
    const query = { list: 'true', limit: pageSize, after: entries.at(-1)?.name };
    const { data } = await session.request(buildKvApiPath(mount, 'detailed-metadata', folder), { query, signal });
    const info = asObject(data['key_info']);
    const names = asStringArray(data['keys']);
    entries.push(...names.map((name) => ({ name, notes: formatMetadata(asObject(info[name])) })));
    if (names.length < pageSize) return entries;
  }
}

function formatMetadata(info: JsonObject): readonly string[] {
  return Object.entries(asObject(info['custom_metadata'])).map(([key, value]) => `${key} ${String(value)}`);
}
