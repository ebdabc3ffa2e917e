import { ApiError } from './request.ts';
import { type JsonObject, asObject, asStringArray } from './fields.ts';
import { type KvMount, listKvMounts, buildKvApiPath, listSecretNames } from './kv.ts';
import type { Session } from './session.ts';

export interface SecretMatch {
  readonly mount: string;
  readonly name: string;
  /** The custom metadata that matched, or an empty string if the name matched. */
  readonly matchedMetadata: string;
}

interface SearchOptions {
  readonly signal: AbortSignal;
  /** Called with the matches so far and the number of secrets scanned. */
  readonly onProgress: (found: readonly SecretMatch[], scanned: number) => void;
}

const pageSize = 1_000;
/** Maximum number of folders listed concurrently. */
const listConcurrency = 8;

/** Searches the names and custom metadata of all secrets that the token can list, ignoring case. */
export async function findSecrets(
  session: Session,
  searchText: string,
  { signal, onProgress }: SearchOptions,
): Promise<void> {
  const needle = searchText.toLowerCase();
  const found: SecretMatch[] = [];
  let scanned = 0;
  const folders = (await listKvMounts(session, signal)).map((mount) => ({ mount, folder: '' }));
  const walk = async (): Promise<void> => {
    for (let next = folders.shift(); next !== undefined; next = folders.shift()) {
      const { mount, folder } = next;
      for (const { name, notes } of await listFolder(session, mount, folder, signal)) {
        const path = `${folder}${name}`;
        if (name.endsWith('/')) {
          folders.push({ mount, folder: path });
          continue;
        }
        scanned += 1;
        const note = notes.find((item) => item.toLowerCase().includes(needle));
        if (path.toLowerCase().includes(needle)) found.push({ mount: mount.path, name: path, matchedMetadata: '' });
        else if (note !== undefined) found.push({ mount: mount.path, name: path, matchedMetadata: note });
      }
      signal.throwIfAborted();
      onProgress([...found], scanned);
    }
  };
  // A worker exits if the queue is empty, even though another may still add folders. Repeat until none remain.
  while (folders.length > 0) await Promise.all(Array.from({ length: listConcurrency }, walk));
  onProgress([...found], scanned);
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
): Promise<readonly Entry[]> {
  try {
    if (!mount.isVersioned)
      return (await listSecretNames(session, mount, folder, signal)).map((name) => ({ name, notes: [] }));
    const entries: Entry[] = [];
    for (;;) {
      const query = { list: 'true', limit: pageSize, after: entries.at(-1)?.name };
      const { data } = await session.request(buildKvApiPath(mount, 'detailed-metadata', folder), { query, signal });
      const info = asObject(data['key_info']);
      const names = asStringArray(data['keys']);
      entries.push(...names.map((name) => ({ name, notes: formatMetadata(asObject(info[name])) })));
      if (names.length < pageSize) return entries;
    }
  } catch (error) {
    // Skip folders that are missing or that the token cannot list.
    if (error instanceof ApiError && (error.status === 403 || error.status === 404)) return [];
    throw error;
  }
}

function formatMetadata(info: JsonObject): readonly string[] {
  return Object.entries(asObject(info['custom_metadata'])).map(([key, value]) => `${key} ${String(value)}`);
}
