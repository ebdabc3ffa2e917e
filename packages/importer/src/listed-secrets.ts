import type { JsonObject } from '@lockstep/client/client';
import { type MigrationContext, listNames } from './migration.ts';
import { ResponseError, type MigrationClient } from './migration-client.ts';

/** Page size for listing secrets with their metadata. */
const secretListPageSize = 500;

/** A secret listed on the source Vault, with its metadata from each server if the list response included it. */
export interface ListedKvSecret {
  readonly path: string;
  readonly source?: JsonObject | undefined;
  /** The target's metadata, or `absent` if the target does not have the secret. */
  readonly target?: JsonObject | 'absent' | undefined;
}

/** Yields KV version 2 secrets depth-first, holding one page per folder level in memory. */
export async function* walkVersionedSecrets(
  migration: MigrationContext,
  mount: string,
  folder = '',
): AsyncGenerator<ListedKvSecret> {
  const at = `${mount}detailed-metadata/${folder}`.replace(/\/$/, '');
  for (let after = ''; ;) {
    const source = await fetchPage(migration.from, at, after);
    if (source === undefined) return yield* walkWithoutMetadata(migration, mount, folder);
    const target = await fetchPage(migration.to, at, after);
    for (const name of source.names) {
      if (name.endsWith('/')) yield* walkVersionedSecrets(migration, mount, `${folder}${name}`);
      else
        yield {
          path: `${folder}${name}`,
          source: source.about[name],
          target: target?.about[name] ?? absentFrom(target),
        };
    }
    const last = source.names.at(-1);
    // Stop after the last page. Also stop if the server ignores pagination, because it has then returned all names at
    // once.
    if (source.names.length !== secretListPageSize || last === undefined || last <= after) return;
    after = last;
  }
}

interface Page {
  readonly names: readonly string[];
  readonly about: { readonly [name: string]: JsonObject | undefined };
}

/**
 * Fetches one page of KV's `detailed-metadata` listing. Returns undefined if the page is empty or the endpoint is
 * unavailable. Vault does not have this endpoint.
 */
async function fetchPage(server: MigrationClient, path: string, after: string): Promise<Page | undefined> {
  const query = { limit: secretListPageSize, ...(after === '' ? {} : { after }) };
  const listed = await server.request('LIST', path, undefined, query).catch((error: unknown) => {
    if (error instanceof ResponseError) return undefined;
    throw error;
  });
  const keys = listed?.['keys'];
  if (!Array.isArray(keys)) return undefined;
  return { names: keys.map(String), about: (listed?.['key_info'] ?? {}) as Page['about'] };
}

/**
 * Returns the status of a secret that is missing from this page of list results: `absent` if the page is the last, and
 * otherwise undefined (unknown).
 */
function absentFrom(page: Page | undefined): 'absent' | undefined {
  return page !== undefined && page.names.length < secretListPageSize ? 'absent' : undefined;
}

async function* walkWithoutMetadata(
  migration: MigrationContext,
  mount: string,
  folder: string,
): AsyncGenerator<ListedKvSecret> {
  for (const name of await listNames(migration.from, `${mount}metadata/${folder}`.replace(/\/$/, ''))) {
    if (name.endsWith('/')) yield* walkVersionedSecrets(migration, mount, `${folder}${name}`);
    else yield { path: `${folder}${name}` };
  }
}
