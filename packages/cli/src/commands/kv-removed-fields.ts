import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../api.ts';
import type { CommandSession } from '../command.ts';
import { CliError } from '../failure.ts';
import { formatPrintable } from '../output.ts';
import type { GlobalOptions } from '../settings.ts';
import { formatSuggestedCommand } from '../suggested-command.ts';
import type { KvLocation } from './kv-path.ts';

interface WrittenVersion {
  readonly location: KvLocation;
  readonly version: number;
  readonly fields: JsonObject;
  readonly options: GlobalOptions;
}

/**
 * Names the fields that `kv put` has dropped, because users often mean `kv patch`. Prints nothing if the client cannot
 * read the preceding version, and never fails.
 */
export async function warnOfRemovedFields({ api, terminal }: CommandSession, written: WrittenVersion): Promise<void> {
  const { location, version, fields, options } = written;
  const preceding = version - 1;
  const before = await listFieldNames(api.forLookup(), location, preceding).catch((error: unknown) => {
    if (error instanceof CliError) return [];
    throw error;
  });
  const removed = before.filter((name) => !Object.hasOwn(fields, name)).toSorted();
  if (removed.length === 0) return;
  const undo = formatSuggestedCommand('kv rollback', options, [`--version=${preceding}`, location.path('')]);
  terminal.printError(`Warning: kv put replaces the whole secret, so version ${version} lacks ${formatPrintable(removed.join(', '))}.
To undo this write, run: ${undo}
To change some fields and keep the others, use kv patch or kv edit.\n`);
}

/** Prefers the route that returns no values. Asks first, so that a client that only writes causes no denied request. */
async function listFieldNames(api: ApiClient, location: KvLocation, version: number): Promise<readonly string[]> {
  const kinds = ['subkeys', 'data'];
  const { data: granted } = await api.call('write', 'sys/capabilities-self', { paths: kinds.map(location.path) });
  const kind = kinds.find((candidate) =>
    getStringArrayField(granted, location.path(candidate)).some((one) => one === 'read' || one === 'root'),
  );
  if (kind === undefined) return [];
  const { data = {} } = await api.call('read', location.path(kind), { version });
  return Object.keys(getObjectField(data, kind) ?? {});
}
