import { status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import { redact } from '@lockstep/contract/redact';
import type { JsonObject } from '@lockstep/contract/json';
import type {
  ChangedUser,
  ConnectionDetails,
  Credential,
  Database,
  DroppedUser,
  ExtendedUser,
  NewUser,
  Told,
} from '../database.ts';
import { callDeadlineMs, errorLengthMax } from '../limits.ts';
import { LoginRefused } from '../login-refused.ts';
import { secretSettings } from '../secret-settings.ts';
import { unavailable, within } from '../within.ts';
import { CallFailed } from './calls.ts';
import { credentialTypes, deleteUser, type Method, newUser, updateUser } from './messages.ts';
import type { VaultPlugin } from './vault-plugin.ts';
import { VaultSession } from './vault-session.ts';

/**
 * A `Database` backed by a Vault plugin. The protocol has no `verify` or `canLogIn`, so both open a new session to test
 * the login.
 */
export class VaultDatabase implements Database {
  readonly #plugin: VaultPlugin;
  readonly #config: JsonObject;
  readonly #password: string;
  readonly #told: Told;
  #session: Promise<VaultSession> | undefined;
  #isClosed = false;

  constructor(plugin: VaultPlugin, { fields, password }: ConnectionDetails, told: Told = () => undefined) {
    this.#plugin = plugin;
    this.#password = password?.revealText() ?? '';
    this.#told = told;
    // Lockstep generates the username and passes it as the role name. This template makes the plugin use it unchanged.
    this.#config = { ...fields, password: this.#password, username_template: '{{.RoleName}}' };
  }

  async verify(signal: AbortSignal): Promise<void> {
    await this.#logIn(this.#config, signal);
  }

  async createUser(user: NewUser, signal: AbortSignal): Promise<string | undefined> {
    const { username, statements, rollbackStatements, expiresMs } = user;
    const credential = wordsOf(user.credential);
    this.#tell('NewUser', username, statements);
    const asked = {
      name: { displayName: '', roleName: username },
      ...credential,
      expiration: secondsOf(expiresMs),
      statements: { commands: statements },
      rollbackStatements: { commands: rollbackStatements },
    };
    const made = await this.#ask(newUser, asked, { signal, secret: credential.password });
    if (made.username === '')
      throw new LockstepError('failed-precondition', `the plugin "${this.#plugin.name}" returned no username`);
    return made.username === username ? undefined : made.username;
  }

  async changeUser({ username, credential, statements }: ChangedUser, signal: AbortSignal): Promise<void> {
    const { password, publicKey, credentialType } = wordsOf(credential);
    this.#tell('UpdateUser', username, statements);
    const by = { statements: { commands: statements } };
    const change =
      credential.type === 'password'
        ? { password: { password, ...by }, publicKey: undefined }
        : { password: undefined, publicKey: { key: publicKey, ...by } };
    await this.#ask(
      updateUser,
      { username, ...change, expiration: undefined, credentialType },
      { signal, secret: password },
    );
  }

  async extendUser({ username, expiresMs, statements }: ExtendedUser, signal: AbortSignal): Promise<void> {
    this.#tell('UpdateUser', username, statements);
    const change = { at: secondsOf(expiresMs), statements: { commands: statements } };
    const others = { password: undefined, publicKey: undefined, credentialType: credentialTypes.password };
    await this.#ask(updateUser, { username, ...others, expiration: change }, { signal });
  }

  async dropUser({ username, statements }: DroppedUser, signal: AbortSignal): Promise<void> {
    this.#tell('DeleteUser', username, statements);
    await this.#ask(deleteUser, { username, statements: { commands: statements } }, { signal });
  }

  async canLogIn(account: Parameters<Database['canLogIn']>[0], signal: AbortSignal): Promise<boolean> {
    const { connection_url: url } = this.#config;
    if (typeof url === 'string' && url !== '' && !/\{\{\s*password\s*\}\}/.test(url))
      throw new LockstepError('failed-precondition', 'connection_url must have {{password}} in place of the password');
    const { username, password } = account;
    try {
      await this.#logIn({ ...this.#config, username, password: password.revealText() }, signal);
      return true;
    } catch (error) {
      if (!(error instanceof LoginRefused)) throw error;
      // NOPERM means that the login succeeded, but the account may not run the plugin's next command.
      if (/NOPERM/.test(error.message)) return true;
    }
    // Verify the administrator's login, to rule out a database that rejects everyone.
    await this.verify(signal);
    return false;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#session !== undefined) this.#leave(this.#session);
  }

  #tell(method: string, username: string, statements: readonly string[]): void {
    this.#told([`${method} ${username}`, ...statements].join('\n'));
  }

  /** Tests a login. Rejects with `LoginRefused` if the database is reachable but rejects it. */
  async #logIn(config: JsonObject, signal: AbortSignal): Promise<void> {
    if (signal.aborted) throw unavailable(this.#plugin.name, 'was not called because the request was aborted');
    try {
      const opening = VaultSession.open(this.#plugin, config, { isVerified: true, signal });
      const close = opening.then((session) => session.close());
      await within(signal, this.#plugin.name, close);
    } catch (error) {
      const refusal = this.#refusal(error, config['password']);
      throw refusal.code === 'unavailable' ? refusal : new LoginRefused(refusal.message, { cause: error });
    }
  }

  async #ask<Q, R>(
    method: Method<Q, R>,
    asked: Q,
    { signal, secret }: { readonly signal: AbortSignal; readonly secret?: string },
  ): Promise<R> {
    if (signal.aborted) throw unavailable(this.#plugin.name, 'was not called because the request was aborted');
    const opening = this.#open();
    try {
      const session = await within(signal, this.#plugin.name, opening);
      return await session.ask(method, asked, signal);
    } catch (error) {
      const refusal = this.#refusal(error, secret);
      if (refusal.code === 'unavailable') this.#leave(opening);
      // Plugin errors do not identify login failures, so check the administrator's login separately.
      else await this.verify(signal);
      throw refusal;
    }
  }

  #open(): Promise<VaultSession> {
    if (this.#isClosed) throw unavailable(this.#plugin.name, 'is closed');
    if (this.#session !== undefined) return this.#session;
    const signal = AbortSignal.timeout(callDeadlineMs);
    const opening = VaultSession.open(this.#plugin, this.#config, { isVerified: false, signal });
    this.#session = opening;
    opening.catch(() => this.#leave(opening));
    return opening;
  }

  /** Closes the session, so that the next call opens a new one. */
  #leave(opening: Promise<VaultSession>): void {
    if (this.#session !== opening) return;
    this.#session = undefined;
    opening.then(
      (session) => session.close(),
      () => undefined,
    );
  }

  #refusal(error: unknown, secret: unknown): LockstepError {
    if (error instanceof LockstepError) return error;
    if (!(error instanceof CallFailed)) throw error;
    const said = redact(error.message, [secret, ...secretSettings(this.#config)]).slice(0, errorLengthMax);
    const isUnreachable = unanswered.has(error.status) || unreachable.test(said);
    return new LockstepError(
      isUnreachable ? 'unavailable' : 'failed-precondition',
      `the plugin "${this.#plugin.name}" failed: ${said}`,
      { cause: error },
    );
  }
}

/** gRPC statuses that indicate a transport failure rather than a database error. */
const unanswered: ReadonlySet<status> = new Set([
  status.CANCELLED,
  status.DEADLINE_EXCEEDED,
  status.RESOURCE_EXHAUSTED,
  status.UNAVAILABLE,
]);
/** Matches Go network errors within a plugin's error message. */
const unreachable =
  /connection refused|connection reset|broken pipe|no such host|no route to host|network is unreachable|i\/o timeout|deadline exceeded|context canceled|server misbehaving|unexpected EOF/i;

function secondsOf(ms: number): { readonly seconds: number } {
  return { seconds: Math.floor(ms / 1_000) };
}

/** Converts a credential to the fields of a plugin request. */
function wordsOf(credential: Credential): {
  readonly password: string;
  readonly publicKey: Buffer;
  readonly subject: string;
  readonly credentialType: number;
} {
  return {
    credentialType: credentialTypes[credential.type],
    password: credential.type === 'password' ? credential.password.revealText() : '',
    publicKey: Buffer.from(credential.type === 'rsa_private_key' ? credential.publicKey : ''),
    subject: credential.type === 'client_certificate' ? credential.subject : '',
  };
}
