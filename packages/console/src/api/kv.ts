import { Refusal } from './ask.ts';
import { type Fields, fieldsOf, listOf, numberOf, textOf } from './fields.ts';
import type { Session } from './session.ts';

/** A KV mount. `path` has no trailing slash. */
export interface KvMount {
  readonly path: string;
  readonly description: string;
  /** True for KV version 2. Version 1 stores only the latest value. */
  readonly isVersioned: boolean;
}

export interface Version {
  readonly number: number;
  readonly madeMs: number;
  /** Deletion time, or NaN if the version is not deleted. */
  readonly deletedMs: number;
  readonly isDestroyed: boolean;
}

export async function kvMounts(session: Session, signal?: AbortSignal): Promise<readonly KvMount[]> {
  const { data } = await session.ask('sys/internal/ui/mounts', { signal });
  return Object.entries(fieldsOf(data['secret'])).flatMap(([path, about]) => {
    const mount = fieldsOf(about);
    const type = textOf(mount['type']);
    if (type !== 'kv' && type !== 'generic') return [];
    const isVersioned = textOf(fieldsOf(mount['options'])['version']) === '2';
    return [{ path: path.replace(/\/$/, ''), description: textOf(mount['description']), isVersioned }];
  });
}

export async function kvMount(session: Session, path: string, signal?: AbortSignal): Promise<KvMount> {
  const found = (await kvMounts(session, signal)).find((mount) => mount.path === path);
  if (found === undefined) throw new Refusal(404, `no accessible KV mount at "${path}/"`);
  return found;
}

type KvKind = 'data' | 'metadata' | 'detailed-metadata' | 'delete' | 'undelete' | 'destroy';

/** Builds the API path of a secret. Encodes each segment, because names may contain `?` and `%`. */
export function kvPath({ path, isVersioned }: KvMount, kind: KvKind, name: string): string {
  const encoded = [...path.split('/'), ...(isVersioned ? [kind] : []), ...name.split('/')].map(encodeURIComponent);
  return encoded.join('/');
}

const pageNames = 5_000;

/** Lists the names in a folder; subfolders end with a slash. Returns an empty array if the folder does not exist. */
export async function namesIn(
  session: Session,
  mount: KvMount,
  folder: string,
  signal?: AbortSignal,
): Promise<readonly string[]> {
  const names: string[] = [];
  try {
    for (;;) {
      const query = { list: 'true', limit: pageNames, after: names.at(-1) };
      const page = listOf((await session.ask(kvPath(mount, 'metadata', folder), { query, signal })).data['keys']);
      names.push(...page);
      if (page.length < pageNames) return names;
    }
  } catch (error) {
    if (error instanceof Refusal && error.status === 404) return names;
    throw error;
  }
}

export interface SecretHistory {
  readonly versions: readonly Version[];
  readonly current: number;
  readonly customMetadata: Fields;
}

export async function historyOf(
  session: Session,
  mount: KvMount,
  name: string,
  signal?: AbortSignal,
): Promise<SecretHistory> {
  const { data } = await session.ask(kvPath(mount, 'metadata', name), { signal });
  const versions = Object.entries(fieldsOf(data['versions'])).map(([number, about]) => {
    const version = fieldsOf(about);
    return {
      number: Number(number),
      madeMs: Date.parse(textOf(version['created_time'])),
      deletedMs: Date.parse(textOf(version['deletion_time'])),
      isDestroyed: version['destroyed'] === true,
    };
  });
  return {
    versions: versions.sort((one, other) => other.number - one.number),
    current: numberOf(data['current_version']),
    customMetadata: fieldsOf(data['custom_metadata']),
  };
}

export interface Value {
  readonly fields: Fields;
  /** Version number, or 0 on an unversioned mount. */
  readonly version: number;
}

/** Reads the given version of a secret, or the latest by default. */
export async function valueOf(
  session: Session,
  mount: KvMount,
  name: string,
  { version, signal }: { readonly version?: number; readonly signal?: AbortSignal } = {},
): Promise<Value> {
  const { data } = await session.ask(kvPath(mount, 'data', name), { query: { version }, signal });
  if (!mount.isVersioned) return { fields: data, version: 0 };
  return { fields: fieldsOf(data['data']), version: numberOf(fieldsOf(data['metadata'])['version']) };
}

/** Builds the CLI command that reads a secret. Names are untrusted, so they are shell-quoted. */
export function commandFor({ path }: KvMount, name: string): string {
  return `lockstep kv get -mount=${oneWord(path)} ${oneWord(name)}`;
}

function oneWord(text: string): string {
  return /^[\w./@:+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Writes a secret. On a versioned mount, fails unless `cas` is the current version (0 for a new secret). */
export async function writeSecret(
  session: Session,
  mount: KvMount,
  name: string,
  { value, cas }: { readonly value: Fields; readonly cas: number },
): Promise<void> {
  const body = mount.isVersioned ? { data: value, options: { cas } } : value;
  await session.ask(kvPath(mount, 'data', name), { method: 'POST', body });
}

/** Formats a value for display: strings unchanged, other types as JSON. */
export function shownValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value, undefined, 2);
}
