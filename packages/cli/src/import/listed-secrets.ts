import type { JsonObject } from '@lockstep/client/client';
import { listedAtOnce } from './limits.ts';
import { type Move, namesAt } from './move.ts';
import { Refusal, type Side } from './side.ts';

/** A source secret, with any metadata that the listings included. Undefined metadata must be fetched separately. */
export interface ListedSecret {
  readonly path: string;
  readonly theirs?: JsonObject | undefined;
  /** The target's metadata, or `absent` if the target does not have the secret. */
  readonly ours?: JsonObject | 'absent' | undefined;
}

/** Yields KV version 2 secrets depth-first, holding one page per folder level in memory. */
export async function* versionedSecrets(move: Move, mount: string, folder = ''): AsyncGenerator<ListedSecret> {
  const at = `${mount}detailed-metadata/${folder}`.replace(/\/$/, '');
  for (let after = ''; ; ) {
    const theirs = await pageAt(move.from, at, after);
    if (theirs === undefined) return yield* plainlyListed(move, mount, folder);
    const ours = await pageAt(move.to, at, after);
    for (const name of theirs.names) {
      if (name.endsWith('/')) yield* versionedSecrets(move, mount, `${folder}${name}`);
      else yield { path: `${folder}${name}`, theirs: theirs.about[name], ours: ours?.about[name] ?? absentFrom(ours) };
    }
    const last = theirs.names.at(-1);
    // A server without pagination returns everything in one response.
    if (theirs.names.length !== listedAtOnce || last === undefined || last <= after) return;
    after = last;
  }
}

interface Page {
  readonly names: readonly string[];
  readonly about: { readonly [name: string]: JsonObject | undefined };
}

/**
 * Fetches a page of `detailed-metadata`. Returns undefined if it is empty or the server lacks the endpoint, as Vault
 * does.
 */
async function pageAt(side: Side, path: string, after: string): Promise<Page | undefined> {
  const query = { limit: listedAtOnce, ...(after === '' ? {} : { after }) };
  const listed = await side.ask('LIST', path, undefined, query).catch((fault: unknown) => {
    if (fault instanceof Refusal) return undefined;
    throw fault;
  });
  const keys = listed?.['keys'];
  if (!Array.isArray(keys)) return undefined;
  return { names: keys.map(String), about: (listed?.['key_info'] ?? {}) as Page['about'] };
}

/** Returns `absent` if the page is the last one, so that a secret missing from it cannot exist. */
function absentFrom(page: Page | undefined): 'absent' | undefined {
  return page !== undefined && page.names.length < listedAtOnce ? 'absent' : undefined;
}

async function* plainlyListed(move: Move, mount: string, folder: string): AsyncGenerator<ListedSecret> {
  for (const name of await namesAt(move.from, `${mount}metadata/${folder}`.replace(/\/$/, ''))) {
    if (name.endsWith('/')) yield* versionedSecrets(move, mount, `${folder}${name}`);
    else yield { path: `${folder}${name}` };
  }
}
