import type { JsonObject } from '@lockstep/client/client';
import { differences, withOlderNames } from '../declarative/compare.ts';
import { spelled } from '../output.ts';
import type { ObjectKind } from './kinds.ts';
import { each, type Move, namesAt, removeHere, reportLoss } from './move.ts';

/** Imports all objects of one kind in a mount. `mount` must end with a slash. */
export async function moveObjects(move: Move, mount: string, kind: ObjectKind): Promise<void> {
  const at = `${mount}${kind.path}`;
  if (kind.is === 'one') return await moveObject(move, at, kind);
  await each(move, await namesAt(move.from, at), {
    pathOf: (name) => `${at}/${name}`,
    move: async (name) => await moveObject(move, `${at}/${name}`, kind),
  });
}

export async function moveObject(move: Move, path: string, kind: ObjectKind): Promise<void> {
  const { report } = move;
  if (kind.stays !== undefined) return report.find(path, 'cannot-move', kind.stays);
  const read = await move.from.ask('GET', path);
  move.onRead?.(path, read);
  if (read === undefined) return kind.is === 'many' ? await removeHere(move, path) : undefined;
  const wanted = kind.written?.(read) ?? read;
  const given = move.given.get(path);
  const hidden = kind.hidden?.(wanted);
  const isLacking = hidden !== undefined && given?.[hidden] === undefined;
  const isThere = (await move.to.ask('GET', path)) !== undefined;
  if (isLacking && !isThere) {
    const how = `Vault does not return its ${hidden}: set it under "${path}" in the --secrets file, or write it here`;
    report.find(path, kind.needsHidden === true ? 'cannot-move' : 'incomplete', how);
    if (kind.needsHidden === true) return;
  }
  await putObject(move, { path, wanted, given, asRead: kind.written });
  const { kept } = kind;
  if (kept !== undefined) {
    const { length } = await namesAt(move.from, `${path}/${kept.path}`);
    if (length > 0) report.find(`${path}/${kept.path}`, 'cannot-move', `${length} ${kept.why}`);
  }
  if (kind.below !== undefined) {
    const below = await move.from.ask('GET', `${path}/${kind.below}`);
    if (below !== undefined) await putObject(move, { path: `${path}/${kind.below}`, wanted: below });
  }
}

export interface Put {
  readonly path: string;
  readonly wanted: JsonObject;
  /** Write-only fields supplied by the operator. */
  readonly given?: JsonObject | undefined;
  /** Converts a read response to the write format, for comparison. */
  readonly asRead?: ((read: JsonObject) => JsonObject) | undefined;
}

/**
 * Writes an object to the target and verifies it. An existing object that differs is replaced only with `--overwrite`.
 */
export async function putObject(move: Move, { path, wanted, given, asRead = (read) => read }: Put): Promise<void> {
  const { to, report } = move;
  const group = groupOf(path);
  const before = await to.ask('GET', path);
  const now = before === undefined ? undefined : asRead(before);
  const differing = now === undefined ? [] : changed(now, wanted);
  if (now !== undefined && differing.length === 0) {
    reportUnknownFields(move, path, now, wanted);
    return report.count(group, 'same');
  }
  if (move.comparesOnly === true)
    return report.find(
      path,
      'differs',
      now === undefined ? 'it has not been imported' : `it differs here in ${differing.join(', ')}`,
    );
  // The target generates a role id when it creates the role. Always replace it with the source's.
  const isDrawn = path.endsWith('/role-id');
  if (now !== undefined && !move.overwrites && !isDrawn)
    return report.find(path, 'differs', `${differing.join(', ')}; --overwrite uses the old Vault's values`);
  if (!move.isDryRun) {
    await to.ask('POST', path, { ...wanted, ...given });
    const after = await to.ask('GET', path);
    const kept = after === undefined ? {} : asRead(after);
    if (after !== undefined) reportUnknownFields(move, path, kept, wanted);
    const others = changed(kept, wanted);
    if (after === undefined || others.length > 0)
      return report.find(path, 'failed', `these fields differ when read back: ${others.join(', ')}`);
  }
  report.count(group, 'moved');
}

/** Reports unsupported fields that may be restrictions: any that is set, and any `allow_…` field that is false. */
function reportUnknownFields(move: Move, path: string, stored: JsonObject, wanted: JsonObject): void {
  const known = withOlderNames(stored);
  const unknown = Object.entries(wanted)
    .filter(([field, value]) => !isEmpty(value) || (value === false && field.startsWith('allow_')))
    .map(([field]) => field)
    .filter((field) => !Object.hasOwn(known, field));
  if (unknown.length > 0) reportLoss(move, path, `Lockstep doesn't know ${unknown.join(', ')}`, unknown);
}

/** Returns the differing fields among those that both servers support. */
function changed(now: JsonObject, wanted: JsonObject): readonly string[] {
  const known = Object.fromEntries(Object.entries(wanted).filter(([field]) => Object.hasOwn(now, field)));
  return differences(now, known)
    .filter(({ now: here, wanted: there }) => !(isEmpty(here) && isEmpty(there)))
    .map(({ field }) => field);
}

/** Returns whether a value is null, empty, zero or false. Vault uses these interchangeably for unset fields. */
export function isEmpty(value: unknown): boolean {
  return ['', '[]', '{}', 'n/a', '0', 'false'].includes(spelled((value ?? null) as JsonObject | null));
}

/** Returns the collection under which a path is counted: `auth/approle/role` for `auth/approle/role/web`. */
function groupOf(path: string): string {
  return path.replace(/\/[^/]+(?:\/role-id)?$/, '');
}
