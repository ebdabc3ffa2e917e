// Reads a source Vault's decrypted storage through `sys/raw`. Entries hold key material, so no error quotes a value.
import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { ImportError } from '../import-error.ts';
import { listNames, type MigrationContext } from '../migration.ts';
import { getStringField, type MigrationClient, ResponseError } from '../migration-client.ts';

/** A storage entry that the importer does not understand. It stops the import of the entry's mount. */
export class StorageFormatError extends ResponseError {
  constructor(key: string, problem: string) {
    super(0, `unknown storage format: "${key}" ${problem}`);
  }
}

/** The source's storage below a prefix. Only `--disable-source-mount` changes it. */
export class RawStorage {
  readonly #server: MigrationClient;
  readonly #prefix: string;

  constructor(server: MigrationClient, prefix: string) {
    this.#server = server;
    this.#prefix = prefix;
  }

  /** @param prefix - A folder, with a trailing slash. */
  below(prefix: string): RawStorage {
    return new RawStorage(this.#server, `${this.#prefix}${prefix}`);
  }

  /** Throws unless `sys/raw` works. A 404 from a proxy or a restarted server would look like an empty folder. */
  async requireReadable(): Promise<void> {
    if ((await diagnoseRawAccess(this.#server)) !== undefined)
      throw new ResponseError(404, 'sys/raw became unreadable');
  }

  /** Lists the entries and subfolders of a folder. */
  async list(folder: string): Promise<readonly string[]> {
    return await listNames(this.#server, `sys/raw/${this.#prefix}${folder}`);
  }

  /** Returns an entry, which the server has decompressed, or undefined if it does not exist. */
  async readBytes(key: string): Promise<Buffer | undefined> {
    const entry = await this.#server.request('GET', `sys/raw/${this.#prefix}${key}`, undefined, { encoding: 'base64' });
    return entry === undefined ? undefined : Buffer.from(getStringField(entry, 'value'), 'base64');
  }

  /** Writes an entry and reads it back, because a 404 looks like a success. */
  async writeBytes(key: string, value: Buffer): Promise<void> {
    await this.#server.request('POST', `sys/raw/${this.#prefix}${key}`, {
      value: value.toString('base64'),
      encoding: 'base64',
    });
    if ((await this.readBytes(key))?.equals(value) !== true) throw new ResponseError(404, 'sys/raw is not writable');
  }

  async delete(key: string): Promise<void> {
    await this.#server.request('DELETE', `sys/raw/${this.#prefix}${key}`);
  }

  /** Returns a JSON entry, or undefined if it does not exist. */
  async read(key: string): Promise<StoredObject | undefined> {
    const bytes = await this.readBytes(key);
    if (bytes === undefined) return undefined;
    try {
      return new StoredObject(key, parseExactJson(bytes.toString('utf8')) as Json);
    } catch {
      throw new StorageFormatError(key, 'is not a JSON object');
    }
  }

  /** Returns the JSON entry of an object that the source's API has just returned. */
  async require(key: string): Promise<StoredObject> {
    const entry = await this.read(key);
    if (entry === undefined) throw new StorageFormatError(key, 'is missing; if it was just deleted, import again');
    return entry;
  }
}

/** A JSON object from storage. Its getters throw {@link StorageFormatError} if a field has an unexpected type. */
export class StoredObject {
  readonly json: JsonObject;
  readonly #key: string;

  constructor(key: string, value: Json | undefined) {
    if (!isJsonObject(value)) throw new StorageFormatError(key, 'is not a JSON object');
    this.#key = key;
    this.json = value;
  }

  reject(problem: string): never {
    throw new StorageFormatError(this.#key, problem);
  }

  /** Returns a string field. It must match `pattern`, which by default rejects only the empty string. */
  text(name: string, pattern: RegExp = /./): string {
    const value = this.json[name];
    return typeof value === 'string' && pattern.test(value) ? value : this.reject(`has no valid ${name}`);
  }

  /** Returns a string field that must be present but may be empty. */
  textOrEmpty(name: string): string {
    return this.text(name, /^/);
  }

  /** Returns a non-negative number. Durations in nanoseconds can exceed 2^53, and are then rounded. */
  number(name: string): number {
    const value = Number(JSON.stringify(this.json[name]));
    return value >= 0 && this.json[name] !== null ? value : this.reject(`has no valid ${name}`);
  }

  /** Returns an RFC 3339 time in Unix milliseconds. Go's zero time is returned as 0. */
  timeMs(name: string): number {
    const ms = Date.parse(this.text(name));
    return Number.isNaN(ms) ? this.reject(`has no valid ${name}`) : Math.max(ms, 0);
  }

  object(name: string): StoredObject {
    return isJsonObject(this.json[name])
      ? new StoredObject(this.#key, this.json[name])
      : this.reject(`has no valid ${name}`);
  }

  /** Returns a list. Go encodes an empty one as null. */
  list(name: string): readonly Json[] {
    const value = this.json[name];
    if (value === null) return [];
    return Array.isArray(value) ? value : this.reject(`has no valid ${name}`);
  }
}

/**
 * Opens the storage of the namespace that is being imported.
 *
 * @throws {ImportError} If `sys/raw` is disabled. The server then responds with 404, as it does for a missing entry.
 */
export async function openNamespaceStorage(
  server: MigrationClient,
  { sourceNamespace = '' }: Pick<MigrationContext, 'sourceNamespace'>,
): Promise<RawStorage> {
  const root = new RawStorage(server, '');
  const remedy = await diagnoseRawAccess(server);
  if (remedy !== undefined) throw new ImportError('remote', `cannot read sys/raw of ${server.address}`, remedy);
  if (sourceNamespace === '') return root;
  const [, parent = '', name = ''] = /^(.*\/)?([^/]+)\/$/.exec(sourceNamespace) ?? [];
  const uuid = getStringField(await server.request('GET', `${parent}sys/namespaces/${name}`), 'uuid');
  const storage = root.below(`namespaces/${uuid}/`);
  if (uuid === '' || (await storage.list('sys/')).length === 0)
    throw new StorageFormatError(sourceNamespace, "is not stored like OpenBao's namespaces; import it without --raw");
  return storage;
}

/** Returns the step that makes `sys/raw` readable, or undefined if it is readable. */
export async function diagnoseRawAccess(server: MigrationClient): Promise<string | undefined> {
  try {
    if ((await listNames(server, 'sys/raw/sys/')).length > 0) return undefined;
  } catch (error) {
    if (!(error instanceof ResponseError)) throw error;
    if (error.status === 403) return 'The token was denied. Put a root token of that server in VAULT_TOKEN.';
  }
  return 'Set raw_storage_endpoint = true in its configuration, restart it, and use a root token.';
}
