// Stops a write that would leave a field with the old value of another, until the user says what that field should do.
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { patchReferringSecret, type ReferringSecret } from '@lockstep/contract/field-references';
import { getObjectField } from '@lockstep/contract/json';
import {
  containsPassword,
  describeStaleCopies,
  findStaleCopies,
  followStaleCopies,
} from '@lockstep/contract/stale-copies';
import { Option } from 'commander';
import type { CommandSession } from '../../program/command.ts';
import { CliEmptyResultError, CliError, createLocalError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import type { KvLocation } from './kv-path.ts';
import { getReferences, readWithReferences } from './kv-versions.ts';
import { findReadablePath } from './kv-write-warnings.ts';

export interface CopiesOption {
  readonly copies?: 'follow' | 'keep' | undefined;
}

export function createCopiesOption(): Option {
  const help = 'if another field has the old value of a changed one: turn that copy into a reference, or keep it';
  return new Option('--copies <action>', help).choices(['follow', 'keep']);
}

/**
 * Returns the secret to write in place of `after`.
 *
 * @throws {CliError} If it has stale copies and the user has not chosen, or if they cannot follow.
 */
export function resolveStaleCopies(
  before: JsonObject,
  after: ReferringSecret,
  { copies }: CopiesOption,
): ReferringSecret {
  const found = copies === 'keep' ? [] : findStaleCopies(before, after);
  if (found.length === 0) return after;
  if (copies === undefined)
    throw createLocalError(
      formatPrintable(`nothing was saved, because ${describeStaleCopies(found)}`),
      'To turn each copy into a reference, which follows this and later changes, repeat the command with --copies=follow.\n' +
        'To leave the old value there, repeat it with --copies=keep.',
    );
  try {
    return followStaleCopies(after, found);
  } catch (error) {
    throw error instanceof LockstepError ? createLocalError(formatPrintable(error.message)) : error;
  }
}

/** Like {@link resolveStaleCopies}, for `kv put`. It reads the secret only if a plain field embeds a password. */
export async function resolveCopiesOfPut(
  session: CommandSession,
  location: KvLocation,
  secret: ReferringSecret,
  options: CopiesOption,
): Promise<ReferringSecret> {
  const fields = Object.entries(secret.fields);
  const hasPassword = fields.some(
    ([name, value]) => !Object.hasOwn(secret.references, name) && containsPassword(value),
  );
  const needsRead = options.copies === 'follow' || (fields.length > 1 && hasPassword);
  const stored = needsRead ? await readStored(session, location, options) : undefined;
  return stored === undefined ? secret : resolveStaleCopies(stored.fields, secret, options);
}

/** Like {@link resolveStaleCopies}, for a patch. A patch that gains references must apply to the version `cas`. */
export async function resolveCopiesOfPatch(
  session: CommandSession,
  location: KvLocation,
  patch: ReferringSecret,
  options: CopiesOption,
): Promise<{ readonly patch: ReferringSecret; readonly cas?: number }> {
  const stored = await readStored(session, location, options);
  const after = stored && tryPatch(stored, patch);
  if (stored === undefined || after === undefined) return { patch };
  const resolved = resolveStaleCopies(stored.fields, after, options);
  const added = Object.entries(resolved.references).filter(([name]) => !Object.hasOwn(after.references, name));
  if (added.length === 0) return { patch };
  const fields = { ...patch.fields, ...Object.fromEntries(added.map(([name]) => [name, resolved.fields[name]])) };
  return { patch: { fields, references: { ...patch.references, ...Object.fromEntries(added) } }, cas: stored.version };
}

/** Returns undefined for a patch that the server will refuse, with its own message. */
function tryPatch(stored: ReferringSecret, patch: ReferringSecret): ReferringSecret | undefined {
  try {
    return patchReferringSecret(stored, patch);
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

/** Returns undefined if there is nothing to compare, or the client may not read it. */
async function readStored(
  { api, settings }: CommandSession,
  location: KvLocation,
  { copies }: CopiesOption,
): Promise<(ReferringSecret & { readonly version: number }) | undefined> {
  if (copies === 'keep') return undefined;
  // A preview would show the stored values.
  const path = settings.preview === undefined ? await findReadablePath(api, [location.path('data')]) : undefined;
  if (path === undefined) {
    if (copies === 'follow') throw createLocalError('--copies=follow needs to read the secret, and has no preview');
    return undefined;
  }
  try {
    if (!location.hasVersions)
      return { fields: (await api.forLookup().call('read', path)).data ?? {}, references: {}, version: 0 };
    const data = await readWithReferences(api, location);
    const fields = getObjectField(data, 'data');
    return (
      fields && {
        fields,
        references: getReferences(data),
        version: Number(getObjectField(data, 'metadata')?.['version']),
      }
    );
  } catch (error) {
    const isDenied = error instanceof CliError && error.status === 403 && copies === undefined;
    if (error instanceof CliEmptyResultError || isDenied) return undefined;
    throw error;
  }
}
