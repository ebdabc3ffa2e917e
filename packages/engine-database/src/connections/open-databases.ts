import { unescape } from 'node:querystring';
import type { Kept } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { runForeignCode } from '@lockstep/contract/foreign-code';
import type { JsonObject } from '@lockstep/contract/json';
import { redactError } from '@lockstep/contract/redact';
import { Secret } from '@lockstep/contract/secret';
import type { Credential, Database, DatabaseKind, Told } from '@lockstep/database-plugin/database';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { secretSettings } from '@lockstep/database-plugin/secret-settings';
import { type Catalog, requireKind } from '../databases.ts';
import type { Connection } from '../facts.generated.ts';
import { passwordInUrl } from './password-in-url.ts';

type Opened = Pick<Connection, 'name' | 'pluginName' | 'pluginVersion' | 'details' | 'password' | 'resets'>;

/** Opens a database from a configuration, which need not be stored yet. The caller must close it. */
export function openDatabase(
  call: Catalog,
  { pluginName, pluginVersion, details, password }: Omit<Opened, 'name' | 'resets'>,
  told?: Told,
): Database {
  const secret = password === undefined ? undefined : new Secret(Buffer.from(password));
  const fields: JsonObject = JSON.parse(details);
  const secrets = [secret?.revealText(), ...secretSettings(fields), ...urlPasswords(fields)];
  const kind = requireKind(call, { pluginName, pluginVersion });
  try {
    return contained(pluginName, kind.open({ fields, password: secret }, told), secrets);
  } catch (error) {
    throw redactError(error, secrets);
  }
}

function urlPasswords(fields: JsonObject): readonly string[] {
  return Object.values(fields)
    .flatMap((value) => (typeof value === 'string' ? (passwordInUrl(value) ?? []) : []))
    .flatMap((password) => [password, unescape(password), password.replace(/^'|'$/g, '')]);
}

function passwordOf({ credential }: { readonly credential: Credential }): Secret | undefined {
  return credential.type === 'password' ? credential.password : undefined;
}

/**
 * Wraps every call to a driver or plugin, from requests and background work alike. A driver's failure affects only that call,
 * and its error is redacted before it can reach a response, a log or the state.
 */
function contained(name: string, database: Database, secrets: readonly unknown[]): Database {
  const run = <T>(work: () => Promise<T>, password?: Secret): Promise<T> =>
    runForeignCode(`the database (${name})`, work).catch((error: unknown) => {
      throw redactError(error, [...secrets, password?.revealText()]);
    });
  const { listUsers } = database;
  return {
    verify: (signal) => run(() => database.verify(signal)),
    createUser: (user, signal) => run(() => database.createUser(user, signal), passwordOf(user)),
    changeUser: (user, signal) => run(() => database.changeUser(user, signal), passwordOf(user)),
    extendUser: (user, signal) => run(() => database.extendUser(user, signal)),
    dropUser: (user, signal) => run(() => database.dropUser(user, signal)),
    ...(listUsers === undefined ? {} : { listUsers: (signal) => run(() => listUsers.call(database, signal)) }),
    canLogIn: (account, signal) => run(() => database.canLogIn(account, signal), account.password),
    close: () => run(() => database.close()),
  };
}

interface OpenedDatabase {
  readonly config: Opened;
  readonly kind: DatabaseKind;
  readonly database: Database;
}

/** This node's open databases for one mount, keyed by connection name and password slot (current or next). */
class OpenDatabases implements Kept {
  readonly #open = new Map<string, OpenedDatabase>();
  #closing: Promise<unknown> = Promise.resolve();

  of(call: Catalog, connection: Opened, slot: 'current' | 'next'): Database {
    const place = `${slot}/${connection.name}`;
    const known = this.#open.get(place);
    // Compare the plugin instance too, because a reloaded plugin loses its predecessor's connections.
    const kind = requireKind(call, connection);
    if (known !== undefined && known.kind === kind && isSame(known.config, connection)) return known.database;
    const database = openDatabase(call, connection);
    this.#open.set(place, { config: connection, kind, database });
    // Close the replaced database in the background. Its calls in flight may finish.
    if (known !== undefined) this.#closing = Promise.allSettled([this.#closing, known.database.close()]);
    return database;
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#closing, ...[...this.#open.values()].map(({ database }) => database.close())]);
  }
}

function isSame(one: Opened, other: Opened): boolean {
  return (
    one.pluginName === other.pluginName &&
    one.details === other.details &&
    one.resets === other.resets &&
    Buffer.compare(one.password ?? nothing, other.password ?? nothing) === 0
  );
}
const nothing = Buffer.alloc(0);

/**
 * Runs `work` on the connection's cached database. If the login fails during a root rotation, retries with the pending
 * password.
 */
export async function useDatabase<T>(
  call: Catalog,
  connection: Connection,
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const databases = call.keep('databases', () => new OpenDatabases());
  const { nextPassword } = connection;
  try {
    return await work(databases.of(call, connection, 'current'));
  } catch (error) {
    if (!(error instanceof LoginRefused) || nextPassword === undefined) throw error;
    return await work(databases.of(call, { ...connection, password: nextPassword }, 'next'));
  }
}

/** Opens a database, runs `work` and closes it, bypassing the cache. */
export async function tryDatabase<T>(
  call: Catalog,
  connection: Omit<Opened, 'name' | 'resets'>,
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const database = openDatabase(call, connection);
  try {
    return await work(database);
  } finally {
    await database.close();
  }
}

/** Prepends context to the message of a `LockstepError`. Returns other errors unchanged. */
export function because(error: unknown, wanted: string): unknown {
  return error instanceof LockstepError ? new LockstepError(error.code, `${wanted}: ${error.message}`) : error;
}
