/**
 * A request between nodes during a restore. It travels as the id of a snapshot download.
 *
 * - `file`: download a restore file.
 * - `receipt`: store the file. The peer downloads it, then responds with one byte.
 * - `space`: reserve disk space for a file of `bytes`, or release the space if `bytes` is 0. The peer responds with
 *   `spaceGranted` or the reason for its refusal.
 */
export type RestoreResource =
  | { readonly kind: 'file' | 'receipt'; readonly id: string }
  | { readonly kind: 'space'; readonly id: string; readonly bytes: number };

export const spaceGranted = 'ok';

export function formatRestoreResource(resource: RestoreResource): string {
  if (resource.kind === 'space') return `space/${resource.id}/${resource.bytes}`;
  return `${resource.kind === 'file' ? 'saved' : 'held'}/${resource.id}`;
}

/** Parses a restore resource name. Returns undefined for other names, such as Raft snapshot ids. */
export function parseRestoreResource(name: string): RestoreResource | undefined {
  const [, kind, id = '', bytes] = /^(saved|held|space)\/([0-9a-f]{64})(?:\/(\d{1,15}))?$/.exec(name) ?? [];
  if (kind === undefined || (kind === 'space') !== (bytes !== undefined)) return undefined;
  if (kind === 'space') return { kind, id, bytes: Number(bytes) };
  return { kind: kind === 'saved' ? 'file' : 'receipt', id };
}
