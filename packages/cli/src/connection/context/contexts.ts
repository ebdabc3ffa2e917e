import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ClientOptions } from '@lockstep/client/client';
import type { HttpHeaders } from '@lockstep/client/http-exchange';
import { shell } from '@lockstep/contract/command-line';
import { tryParseJsonObject } from '@lockstep/contract/json';
import { isObject } from '@lockstep/contract/fields';
import { createLocalError } from '../../program/failure.ts';
import { getConfigFolder, readOptionalFile, writePrivateFile } from '../../program/user-files.ts';

/** The saved settings of one cluster. Each context has one file, so its address and its token change together. */
export interface NamedContext {
  readonly name: string;
  readonly address: string;
  /** The user whose password `lockstep login` asks for. An invitation sets it. */
  readonly username?: string | undefined;
  readonly caCert?: string | undefined;
  readonly clientCert?: string | undefined;
  readonly clientKey?: string | undefined;
  readonly tlsServerName?: string | undefined;
  readonly namespace?: string | undefined;
  readonly token?: string | undefined;
  /** The SHA-256 hash of the token, if the token helper holds it. */
  readonly tokenHash?: string | undefined;
  /** The headers for a gateway at `address`. Their values are secrets. */
  readonly headers?: HttpHeaders | undefined;
  /** The folder of the node, if `lockstep up` maintains this context. */
  readonly upDirectory?: string | undefined;
  /** The entity of `username`, if the tokens that `lockstep up` saves here act as her. `team create` sets it. */
  readonly entityId?: string | undefined;
}

/** Returns a context. Throws if it does not exist. */
export function readContext(home: string, name: string): NamedContext {
  const context = findContext(home, name);
  if (context !== undefined) return context;
  throw createLocalError(`there is no context "${name}"`, 'lockstep context list shows the contexts.');
}

export function findContext(home: string, name: string): NamedContext | undefined {
  const file = getContextPath(home, name);
  const text = readOptionalFile(file);
  if (text === undefined) return undefined;
  const { headers, ...fields } = tryParseJsonObject(text) ?? {};
  const { address, ...rest } = isStringMap(fields) ? fields : {};
  if (address !== undefined && (headers === undefined || isStringMap(headers)))
    return { ...rest, name, address, ...(headers && { headers }) };
  throw createLocalError(`${file} is not a valid context`, `Delete it: ${shell`lockstep context delete ${name}`}`);
}

export function writeContext(home: string, { name, ...content }: NamedContext): void {
  writePrivateFile(getContextPath(home, name), `${JSON.stringify(content, undefined, 2)}\n`);
}

/**
 * Keeps a context's learned addresses. They have their own file, so that saving them cannot undo a concurrent login.
 */
export function openMemberStore(home: string, name: string): ClientOptions['memberStore'] {
  const file = getMembersPath(home, name);
  const onChange = (text: string): void => {
    try {
      writePrivateFile(file, text);
    } catch {
      // Commands must also work with a read-only home folder.
    }
  };
  return { saved: readOptionalFile(file) ?? '', onChange };
}

export function deleteContext(home: string, name: string): void {
  rmSync(getMembersPath(home, name), { force: true });
  rmSync(getContextPath(home, name), { force: true });
  if (readCurrentContextName(home) === name) writeCurrentContextName(home, undefined);
}

export function listContextNames(home: string): readonly string[] {
  const files = existsSync(getContextFolder(home)) ? readdirSync(getContextFolder(home)) : [];
  return files.flatMap((file) => (file.endsWith('.json') ? [file.slice(0, -'.json'.length)] : [])).toSorted();
}

export function readCurrentContextName(home: string): string | undefined {
  return readOptionalFile(getCurrentPath(home))?.trim() || undefined;
}

export function writeCurrentContextName(home: string, name: string | undefined): void {
  writePrivateFile(getCurrentPath(home), `${name ?? ''}\n`);
}

const getCurrentPath = (home: string): string => join(getConfigFolder(home), 'current-context');
const getMembersPath = (home: string, name: string): string => getContextPath(home, name).replace(/json$/, 'members');
const getContextFolder = (home: string): string => join(getConfigFolder(home), 'contexts');

function getContextPath(home: string, name: string): string {
  // Names have no capitals, because some file systems ignore case.
  if (!/^[a-z0-9][a-z0-9._-]{0,63}$/.test(name))
    throw createLocalError(`a context's name must have 1 to 64 of a-z, 0-9, ".", "_" and "-", not "${name}"`);
  return join(getContextFolder(home), `${name}.json`);
}

function isStringMap(raw: unknown): raw is { readonly [name: string]: string } {
  return isObject(raw) && Object.values(raw).every((value) => typeof value === 'string');
}
