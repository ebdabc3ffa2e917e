import { status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import { redact } from '@lockstep/contract/redact';
import type { JsonObject } from '@lockstep/contract/json';
import type {
  ChangeUserParams,
  ConnectionDetails,
  Credential,
  Database,
  DropUserParams,
  ExtendUserExpiryParams,
  CreateUserParams,
  StatementLogger,
} from '../database.ts';
import { errorMessageLengthMax } from '../limits.ts';
import { LoginRefused } from '../login-refused.ts';
import { listSecretSettings } from '../secret-settings.ts';
import { createPluginUnavailableError, awaitPluginCall } from '@lockstep/plugin-host/go-plugin/await-plugin';
import { PluginCallError } from '@lockstep/plugin-host/go-plugin/plugin-client';
import type { GrpcMethod } from '@lockstep/plugin-host/go-plugin/messages';
import { credentialTypeCodes, deleteUser, newUser, updateUser } from './messages.ts';
import type { VaultPlugin } from '@lockstep/plugin-host/go-plugin/vault-plugin';
import { truncateText } from '@lockstep/contract/truncate-text';
import { VaultPluginSession } from './vault-session.ts';

/**
 * A `Database` backed by a Vault plugin. The protocol has no `verify` or `canLogIn`, so both open a new session to test
 * the login.
 */
export class VaultPluginDatabase implements Database {
  readonly #plugin: VaultPlugin;
  readonly #config: JsonObject;
  readonly #password: string;
  readonly #logStatement: StatementLogger;
  #session: Promise<VaultPluginSession> | undefined;
  #isClosed = false;

  constructor(
    plugin: VaultPlugin,
    { fields, password }: ConnectionDetails,
    logStatement: StatementLogger = () => undefined,
  ) {
    this.#plugin = plugin;
    this.#password = password?.revealText() ?? '';
    this.#logStatement = logStatement;
    // Lockstep generates the username and passes it as the role name. This template makes the plugin use it unchanged.
    this.#config = { ...fields, password: this.#password, username_template: '{{.RoleName}}' };
  }

  async verify(signal: AbortSignal): Promise<void> {
    await this.#logIn(this.#config, signal);
  }

  async createUser(user: CreateUserParams, signal: AbortSignal): Promise<string | undefined> {
    const { username, statements, rollbackStatements, expiresMs } = user;
    const credential = toCredentialFields(user.credential);
    this.#logCall('NewUser', username, statements);
    const request = {
      name: { displayName: '', roleName: username },
      ...credential,
      expiration: toTimestamp(expiresMs),
      statements: { commands: statements },
      rollbackStatements: { commands: rollbackStatements },
    };
    const created = await this.#call(newUser, request, { signal, secret: credential.password });
    if (created.username === '')
      throw new LockstepError('failed-precondition', `the plugin "${this.#plugin.name}" returned no username`);
    return created.username === username ? undefined : created.username;
  }

  async changeUser({ username, credential, statements }: ChangeUserParams, signal: AbortSignal): Promise<void> {
    const { password, publicKey, credentialType } = toCredentialFields(credential);
    this.#logCall('UpdateUser', username, statements);
    const statementFields = { statements: { commands: statements } };
    const change =
      credential.type === 'password'
        ? { password: { password, ...statementFields }, publicKey: undefined }
        : { password: undefined, publicKey: { key: publicKey, ...statementFields } };
    await this.#call(
      updateUser,
      { username, ...change, expiration: undefined, credentialType },
      { signal, secret: password },
    );
  }

  async extendUser({ username, expiresMs, statements }: ExtendUserExpiryParams, signal: AbortSignal): Promise<void> {
    this.#logCall('UpdateUser', username, statements);
    const change = { at: toTimestamp(expiresMs), statements: { commands: statements } };
    const others = { password: undefined, publicKey: undefined, credentialType: credentialTypeCodes.password };
    await this.#call(updateUser, { username, ...others, expiration: change }, { signal });
  }

  async dropUser({ username, statements }: DropUserParams, signal: AbortSignal): Promise<void> {
    this.#logCall('DeleteUser', username, statements);
    await this.#call(deleteUser, { username, statements: { commands: statements } }, { signal });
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
      // Redis's NOPERM error means that the login succeeded, but the account may not run the plugin's next command.
      if (/NOPERM/.test(error.message)) return true;
    }
    // Before reporting a wrong password, check that the administrator can log in. If that fails too, this account's
    // password may not be the cause.
    await this.verify(signal);
    return false;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#session !== undefined) this.#discardSession(this.#session);
  }

  #logCall(method: string, username: string, statements: readonly string[]): void {
    this.#logStatement([`${method} ${username}`, ...statements].join('\n'));
  }

  /** Tests a login. Rejects with `LoginRefused` if the database is reachable but rejects it. */
  async #logIn(config: JsonObject, signal: AbortSignal): Promise<void> {
    if (signal.aborted)
      throw createPluginUnavailableError(this.#plugin.name, 'was not called because the request was aborted');
    try {
      const opening = VaultPluginSession.open(this.#plugin, config, { isVerified: true, signal });
      const close = opening.then((session) => session.close());
      await awaitPluginCall(signal, this.#plugin.name, close);
    } catch (error) {
      const failure = this.#toLockstepError(error, config['password']);
      throw failure.code === 'unavailable' ? failure : new LoginRefused(failure.message, { cause: error });
    }
  }

  async #call<Q, R>(
    method: GrpcMethod<Q, R>,
    request: Q,
    { signal, secret }: { readonly signal: AbortSignal; readonly secret?: string },
  ): Promise<R> {
    if (signal.aborted)
      throw createPluginUnavailableError(this.#plugin.name, 'was not called because the request was aborted');
    const opening = this.#open();
    let session: VaultPluginSession | undefined;
    try {
      session = await awaitPluginCall(signal, this.#plugin.name, opening);
      return await session.call(method, request, signal);
    } catch (error) {
      const failure = this.#toLockstepError(error, secret);
      // The plugin's error does not show whether the administrator's login was rejected, so test that login separately.
      if (failure.code !== 'unavailable') await this.verify(signal);
      // A session that is still opening outlives this call, so that a later call can use it.
      else if (session !== undefined) this.#discardSession(opening);
      throw failure;
    }
  }

  #open(): Promise<VaultPluginSession> {
    if (this.#isClosed) throw createPluginUnavailableError(this.#plugin.name, 'is closed');
    if (this.#session !== undefined) return this.#session;
    const opening = VaultPluginSession.open(this.#plugin, this.#config, { isVerified: false });
    this.#session = opening;
    opening.catch(() => this.#discardSession(opening));
    return opening;
  }

  /** Closes the session, so that the next call opens a new one. */
  #discardSession(opening: Promise<VaultPluginSession>): void {
    if (this.#session !== opening) return;
    this.#session = undefined;
    opening.then(
      (session) => session.close(),
      () => undefined,
    );
  }

  #toLockstepError(error: unknown, secret: unknown): LockstepError {
    if (error instanceof LockstepError) return error;
    if (!(error instanceof PluginCallError)) throw error;
    const message = truncateText(
      redact(error.message, [secret, ...listSecretSettings(this.#config)]),
      errorMessageLengthMax,
    );
    const isUnreachable = transportStatuses.has(error.status) || networkErrorPattern.test(message);
    return new LockstepError(
      isUnreachable ? 'unavailable' : 'failed-precondition',
      `the plugin "${this.#plugin.name}" failed: ${message}`,
      { cause: error },
    );
  }
}

/** gRPC statuses that indicate a transport failure rather than a database error. */
const transportStatuses: ReadonlySet<status> = new Set([
  status.CANCELLED,
  status.DEADLINE_EXCEEDED,
  status.RESOURCE_EXHAUSTED,
  status.UNAVAILABLE,
]);
/** Matches Go network errors within a plugin's error message. */
const networkErrorPattern =
  /connection refused|connection reset|broken pipe|no such host|no route to host|network is unreachable|i\/o timeout|deadline exceeded|context canceled|server misbehaving|unexpected EOF/i;

function toTimestamp(ms: number): { readonly seconds: number } {
  return { seconds: Math.floor(ms / 1_000) };
}

/** Converts a credential to the fields of a plugin request. */
function toCredentialFields(credential: Credential): {
  readonly password: string;
  readonly publicKey: Buffer;
  readonly subject: string;
  readonly credentialType: number;
} {
  return {
    credentialType: credentialTypeCodes[credential.type],
    password: credential.type === 'password' ? credential.password.revealText() : '',
    publicKey: Buffer.from(credential.type === 'rsa_private_key' ? credential.publicKey : ''),
    subject: credential.type === 'client_certificate' ? credential.subject : '',
  };
}
