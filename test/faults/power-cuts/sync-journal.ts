/** A path below a node's directory, and its inode. */
export interface DirectoryEntry {
  readonly path: string;
  readonly inode: string;
  readonly isDirectory: boolean;
}

/** Snapshot of all directory entries, by path. */
export type DirectoryTree = ReadonlyMap<string, DirectoryEntry>;

/** Record of a completed fsync call. Includes the directory entries that existed when the call began. */
export type SyncRecord =
  | { readonly kind: 'file'; readonly path: string; readonly inode: string; readonly names: DirectoryTree }
  | { readonly kind: 'directory'; readonly path: string; readonly names: DirectoryTree };

/**
 * Parses the journal of fsync calls that unsynced.c writes. A line starting with `P` marks the start of a new process.
 * The last record of a killed process may be incomplete.
 */
export function readSyncJournal(text: string): readonly SyncRecord[] {
  const lines = text.split('\n').values();
  const synced: SyncRecord[] = [];
  let trees = new Map<string, DirectoryTree>();
  for (const line of lines) {
    const [kind, first = '', second = '', ...rest] = line.split(' ');
    const names = trees.get(first);
    if (kind === 'P') trees = new Map();
    else if (kind === 'T') trees.set(first, readNames(lines, Number(second)));
    else if (kind === 'D' && names !== undefined)
      synced.push({ kind: 'directory', path: joinPathFields(second, rest), names });
    else if (kind === 'S' && names !== undefined)
      synced.push({ kind: 'file', inode: second, path: rest.join(' '), names });
  }
  return synced;
}

function readNames(lines: Iterator<string>, count: number): DirectoryTree {
  const names = new Map<string, DirectoryEntry>();
  for (let read = 0; read < count; read++) {
    const next = lines.next();
    const [kind, inode = '', ...rest] = next.done === true ? [] : next.value.split(' ');
    const path = rest.join(' ');
    names.set(path, { path, inode, isDirectory: kind === 'd' });
  }
  return names;
}

function joinPathFields(first: string, rest: readonly string[]): string {
  return [first, ...rest].join(' ');
}
