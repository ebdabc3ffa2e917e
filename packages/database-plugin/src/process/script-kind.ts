import type { PluginFile } from '@lockstep/contract/plugin-file';
import { isObject } from '@lockstep/contract/fields';
import { LockstepError } from '@lockstep/contract/errors';
import { redact } from '@lockstep/contract/redact';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { truncateText } from '@lockstep/contract/truncate-text';
import type { ConnectionDetails, Credential, Database, DatabaseKind, StatementLogger } from '../database.ts';
import { errorMessageLengthMax } from '../limits.ts';
import { LoginRefused } from '../login-refused.ts';
import { type PluginOptions, PluginProcess } from './plugin-process.ts';

/** Opens a plugin written with `defineDatabasePlugin`. */
export function openScriptPlugin(
  file: PluginFile,
  options: Required<PluginOptions>,
): DatabaseKind & { readonly close: () => Promise<void> } {
  const plugin = new PluginProcess(file, options);
  return {
    names: [file.name],
    credentialTypes: ['password'],
    usernameTemplate:
      '{{ printf "v-%s-%s-%s-%s" (.DisplayName | truncate 8) (.RoleName | truncate 8) (random 20) (unix_time) | truncate 63 }}',
    usernameLengthMax: 255,
    open: (details, logStatement) => openDatabase(plugin, details, logStatement),
    close: async () => await plugin.close(),
  };
}

function openDatabase(
  plugin: PluginProcess,
  { fields, password }: ConnectionDetails,
  logStatement: StatementLogger | undefined,
): Database {
  const { username = '' } = fields;
  const connection = { settings: fields, username, password: password?.revealText() ?? '' };
  const call = async (method: string, user: JsonObject, signal: AbortSignal): Promise<unknown> => {
    const response = await plugin.call({ method, connection, user }, signal);
    const passwords = [connection.password, user['password']];
    if (Array.isArray(response['statements']))
      for (const statement of response['statements'])
        logStatement?.(redact(String(statement), passwords, Number.POSITIVE_INFINITY));
    const { error } = response;
    if (!isObject(error)) return response['value'];
    const message = truncateText(redact(String(error['message']), passwords), errorMessageLengthMax);
    if (error['kind'] === 'login-refused') throw new LoginRefused(message);
    throw new LockstepError(error['kind'] === 'unavailable' ? 'unavailable' : 'failed-precondition', message);
  };
  return {
    verify: async (signal) => {
      await call('verify', {}, signal);
    },
    createUser: async ({ credential, ...user }, signal) => {
      await call('createUser', { ...user, password: revealPassword(credential) }, signal);
    },
    changeUser: async ({ credential, ...user }, signal) => {
      await call('changePassword', { ...user, password: revealPassword(credential) }, signal);
    },
    extendUser: async (user, signal) => {
      await call('extendUser', { ...user }, signal);
    },
    dropUser: async (user, signal) => {
      await call('dropUser', { ...user }, signal);
    },
    listUsers: async (signal) => {
      const names = await call('listUsers', {}, signal);
      if (Array.isArray(names)) return names.map(String);
      throw new LockstepError('failed-precondition', "the plugin's listUsers did not return an array");
    },
    canLogIn: async (account, signal) => (await call('canLogIn', revealAccount(account), signal)) === true,
    // Do not stop the plugin's process, because other connections share it.
    close: async () => undefined,
  };
}

function revealAccount(account: { readonly username: string; readonly password: Secret }): JsonObject {
  return { username: account.username, password: account.password.revealText() };
}

function revealPassword(credential: Credential): string {
  if (credential.type === 'password') return credential.password.revealText();
  throw new LockstepError('failed-precondition', 'script plugins support only password credentials');
}
