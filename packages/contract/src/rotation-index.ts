/** Prefix of the index of rotation times. The server copies these keys to an index of all mounts. */
export const rotationIndexPrefix = 'secret-rotation/';

const timeDigits = 16;

/** Returns the index key of a secret that is due at `dueMs`, in milliseconds since the Unix epoch. */
export function rotationIndexKey(dueMs: number, path: string): string {
  return `${rotationIndexPrefix}${String(dueMs).padStart(timeDigits, '0')}/${path}`;
}

/** The inverse of {@link rotationIndexKey}. */
export function parseRotationIndexKey(key: string): { readonly dueMs: number; readonly path: string } {
  const end = rotationIndexPrefix.length + timeDigits;
  return { dueMs: Number(key.slice(rotationIndexPrefix.length, end)), path: key.slice(end + 1) };
}
