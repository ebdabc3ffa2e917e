// Warns of a successful write that may not do what the user meant. The warnings need further requests, so they are
// omitted if the client may not send those, and they never make a command fail.
import type { JsonObject } from '@lockstep/client/client';
import { words } from '@lockstep/contract/command-line';
import { getObjectField, getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import type { CommandSession } from '../../program/command.ts';
import { CliEmptyResultError, CliError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import type { KvLocation } from './kv-path.ts';

interface WrittenVersion {
  readonly location: KvLocation;
  readonly version: number;
  /** The fields that the client has sent. */
  readonly fields: JsonObject;
  readonly options: GlobalOptions;
}

/** Names the fields that `kv put` has dropped, because users often mean `kv patch`. */
export async function warnOfRemovedFields(session: CommandSession, written: WrittenVersion): Promise<void> {
  const { location, version, fields, options } = written;
  const preceding = version - 1;
  // The route `subkeys` returns no values.
  const response = (await readIfAllowed(session, [location.path('subkeys'), location.path('data')], preceding)) ?? {};
  const before = getObjectField(response, 'subkeys') ?? getObjectField(response, 'data') ?? {};
  const removed = Object.keys(before).filter((name) => !Object.hasOwn(fields, name));
  if (removed.length === 0) return;
  const undo = formatSuggestedCommand('kv rollback', options, [words`--version=${preceding}`, location.path('')]);
  const lines = [
    `Warning: kv put replaces the whole secret, so version ${version} lacks ${formatPrintable(removed.toSorted().join(', '))}.`,
    `To undo this write, run: ${undo}`,
    'To change some fields and keep the others, use kv patch or kv edit.',
  ];
  session.terminal.printError(`${lines.join('\n')}\n`);
}

/** As in Vault, `undelete` succeeds for a version that it cannot restore. */
export async function warnOfUnrestoredVersions(
  session: CommandSession,
  location: KvLocation,
  versions: readonly number[],
): Promise<void> {
  const metadata = await readIfAllowed(session, [location.path('metadata')]);
  if (metadata === undefined) return;
  const kept = getObjectField(metadata, 'versions') ?? {};
  const lost = versions.filter((version) => getObjectField(kept, String(version))?.['destroyed'] !== false);
  if (lost.length === 0) return;
  session.terminal.printError(
    `Warning: these versions were not restored, because they are destroyed or not kept: ${lost.join(', ')}. kv history lists the others.\n`,
  );
}

/**
 * Reads the first of `paths` that the client may read, and returns the response's data. It asks for the
 * capabilities first, so that a client that only writes causes no denied request.
 *
 * @returns An empty object if the path does not exist, and undefined if it cannot be read.
 */
export async function readIfAllowed(
  session: CommandSession,
  paths: readonly string[],
  version?: number,
): Promise<JsonObject | undefined> {
  const api = session.api.forLookup();
  try {
    const path = await findReadablePath(api, paths);
    return path === undefined ? undefined : ((await api.call('read', path, version ? { version } : {})).data ?? {});
  } catch (error) {
    if (error instanceof CliError) return error instanceof CliEmptyResultError ? {} : undefined;
    throw error;
  }
}

/** Returns the first of `paths` that the client may read. Returns undefined also if it may not ask. */
export async function findReadablePath(api: ApiClient, paths: readonly string[]): Promise<string | undefined> {
  try {
    const { data: granted } = await api.forLookup().call('write', 'sys/capabilities-self', { paths });
    return paths.find((one) => getStringArrayField(granted, one).some((name) => name === 'read' || name === 'root'));
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return undefined;
    throw error;
  }
}
