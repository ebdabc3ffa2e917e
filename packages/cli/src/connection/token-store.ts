// Where `lockstep login` keeps a token, and for which addresses. Without a context, it shares the place with
// `vault login`: the token helper, or else `~/.vault-token`. Neither holds an address, so the addresses of each token
// are recorded in a separate file, which is named after the token's hash.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type NamedContext, readContext, writeContext } from './context/contexts.ts';
import type { Terminal } from '../program/terminal.ts';
import { findTokenHelper, runTokenHelper } from './token-helper.ts';
import { splitAddresses } from './token-source.ts';
import { getConfigFolder, readOptionalFile, writePrivateFile } from '../program/user-files.ts';

type User = Pick<Terminal, 'environment' | 'homeDirectory'>;

/** The place of one token. Its methods throw a `CliError` if a file or the token helper fails. */
export interface TokenStore {
  /** Completes the sentence "The token came from …". */
  readonly description: string;
  /** Returns the token, and the addresses for which it was stored. They are undefined if another program stored it. */
  readonly read: () => { readonly token: string; readonly address: string | undefined } | undefined;
  /** @param members - Further addresses of the cluster. A context has only its own. */
  readonly write: (token: string, members: readonly string[]) => void;
  readonly erase: () => void;
}

/**
 * Opens the store of a context, or else the one that is shared with Vault's CLI.
 *
 * @param address - The address of the command. A token helper may keep a token for each.
 */
export function openTokenStore(user: User, context: NamedContext | undefined, address: string): TokenStore {
  return context === undefined ? openSharedStore(user, address) : openContextStore(user, context);
}

function openSharedStore(user: User, address: string): TokenStore {
  const { homeDirectory: home } = user;
  const helper = findTokenHelper(user);
  const file = join(home, '.vault-token');
  const readToken = (): string | undefined =>
    (helper === undefined ? readOptionalFile(file) : runTokenHelper(helper, 'get', { address }))?.trim() || undefined;
  return {
    description: helper === undefined ? '~/.vault-token' : `the token helper ${helper.program}`,
    read: () => {
      const token = readToken();
      return token === undefined ? undefined : { token, address: readAddresses(home, token) };
    },
    write: (token, members) => {
      // A helper may still hold the earlier token under another address.
      const replaced = helper === undefined ? readToken() : undefined;
      // The record comes first, so that the token is never stored without it.
      recordAddresses(home, token, [...splitAddresses(address), ...members]);
      if (helper === undefined) writePrivateFile(file, token);
      else runTokenHelper(helper, 'store', { address, token });
      if (replaced !== undefined && replaced !== token) rmSync(getRecordPath(home, replaced), { force: true });
    },
    erase: () => {
      const token = readToken();
      if (helper === undefined) rmSync(file, { force: true });
      else runTokenHelper(helper, 'erase', { address });
      if (token !== undefined) rmSync(getRecordPath(home, token), { force: true });
    },
  };
}

/** With a token helper, a context has only its token's hash. The helper may since have been given another token. */
function openContextStore(user: User, { name, address, token: own, tokenHash, upDirectory }: NamedContext): TokenStore {
  const { homeDirectory: home } = user;
  const update = (fields: Pick<NamedContext, 'token' | 'tokenHash'>): void =>
    writeContext(home, { ...readContext(home, name), token: undefined, tokenHash: undefined, ...fields });
  const readFromHelper = (): string | undefined => {
    const token = tokenHash === undefined ? undefined : openSharedStore(user, address).read()?.token;
    return token !== undefined && hashToken(token) === tokenHash ? token : undefined;
  };
  return {
    description: `the context "${name}"`,
    read: () => {
      const token = own ?? readFromHelper();
      return token === undefined ? undefined : { token, address };
    },
    write: (token) => {
      // `lockstep up` renews the token of its context, and keeps the node's seal key in a plain file anyway.
      if (upDirectory !== undefined || findTokenHelper(user) === undefined) return update({ token });
      openSharedStore(user, address).write(token, []);
      update({ tokenHash: hashToken(token) });
    },
    erase: () => {
      if (readFromHelper() !== undefined) openSharedStore(user, address).erase();
      update({});
    },
  };
}

/** Adds addresses to those at which a token in the shared store may be used. */
export function recordAddresses(home: string, token: string, added: readonly string[]): void {
  const known = readAddresses(home, token);
  const addresses = new Set([...(known ? splitAddresses(known) : []), ...added]);
  writePrivateFile(getRecordPath(home, token), `${[...addresses].join()}\n`);
}

/** Returns the list of addresses of each recorded token. */
export function listRecordedAddresses(home: string): readonly string[] {
  const folder = getRecordFolder(home);
  return (existsSync(folder) ? readdirSync(folder) : []).flatMap((name) => readOptionalFile(join(folder, name)) ?? []);
}

function readAddresses(home: string, token: string): string | undefined {
  return readOptionalFile(getRecordPath(home, token))?.trim();
}

const getRecordFolder = (home: string): string => join(getConfigFolder(home), 'token-addresses');
const getRecordPath = (home: string, token: string): string => join(getRecordFolder(home), hashToken(token));

function hashToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}
