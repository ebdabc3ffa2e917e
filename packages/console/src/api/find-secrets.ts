import { Refusal } from './ask.ts';
import { type Fields, fieldsOf, listOf } from './fields.ts';
import { type KvMount, kvMounts, kvPath, namesIn } from './kv.ts';
import type { Session } from './session.ts';

export interface Found {
  readonly mount: string;
  readonly name: string;
  /** The custom metadata that matched, or an empty string if the name matched. */
  readonly because: string;
}

interface Search {
  readonly signal: AbortSignal;
  /** Called with the matches so far and the number of secrets scanned. */
  readonly onProgress: (found: readonly Found[], looked: number) => void;
}

const pageNames = 1_000;
/** Maximum number of folders listed concurrently. */
const folderQuestions = 8;

/** Searches the names and custom metadata of all secrets that the token can list, ignoring case. */
export async function findSecrets(session: Session, wanted: string, { signal, onProgress }: Search): Promise<void> {
  const sought = wanted.toLowerCase();
  const found: Found[] = [];
  let looked = 0;
  const folders = (await kvMounts(session, signal)).map((mount) => ({ mount, folder: '' }));
  const walk = async (): Promise<void> => {
    for (let next = folders.shift(); next !== undefined; next = folders.shift()) {
      const { mount, folder } = next;
      for (const { name, notes } of await inFolder(session, mount, folder, signal)) {
        const path = `${folder}${name}`;
        if (name.endsWith('/')) {
          folders.push({ mount, folder: path });
          continue;
        }
        looked += 1;
        const note = notes.find((one) => one.toLowerCase().includes(sought));
        if (path.toLowerCase().includes(sought)) found.push({ mount: mount.path, name: path, because: '' });
        else if (note !== undefined) found.push({ mount: mount.path, name: path, because: note });
      }
      signal.throwIfAborted();
      onProgress([...found], looked);
    }
  };
  // Workers exit when the queue is momentarily empty, so repeat until no folders remain.
  while (folders.length > 0) await Promise.all(Array.from({ length: folderQuestions }, walk));
  onProgress([...found], looked);
}

interface Entry {
  readonly name: string;
  /** Custom metadata entries, each formatted as `key value`. */
  readonly notes: readonly string[];
}

async function inFolder(
  session: Session,
  mount: KvMount,
  folder: string,
  signal: AbortSignal,
): Promise<readonly Entry[]> {
  try {
    if (!mount.isVersioned) return (await namesIn(session, mount, folder, signal)).map((name) => ({ name, notes: [] }));
    const entries: Entry[] = [];
    for (;;) {
      const query = { list: 'true', limit: pageNames, after: entries.at(-1)?.name };
      const { data } = await session.ask(kvPath(mount, 'detailed-metadata', folder), { query, signal });
      const about = fieldsOf(data['key_info']);
      const names = listOf(data['keys']);
      entries.push(...names.map((name) => ({ name, notes: notesOf(fieldsOf(about[name])) })));
      if (names.length < pageNames) return entries;
    }
  } catch (error) {
    // Skip folders that are missing or that the token cannot list.
    if (error instanceof Refusal && (error.status === 403 || error.status === 404)) return [];
    throw error;
  }
}

function notesOf(about: Fields): readonly string[] {
  return Object.entries(fieldsOf(about['custom_metadata'])).map(([key, value]) => `${key} ${String(value)}`);
}
