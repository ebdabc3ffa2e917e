import type { PluginFile } from '@lockstep/contract/plugin-file';
import { isObject } from '@lockstep/contract/fields';
import { LockstepError } from '@lockstep/contract/errors';
import { redact } from '@lockstep/contract/redact';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import type { ConnectionDetails, Credential, Database, DatabaseKind, Told } from '../database.ts';
import { errorLengthMax } from '../limits.ts';
import { LoginRefused } from '../login-refused.ts';
import { type PluginOutput, PluginProcess } from './plugin-process.ts';

/** Opens a plugin written with `defineDatabasePlugin`. */
export function openScript(
  file: PluginFile,
  output: PluginOutput,
): DatabaseKind & { readonly close: () => Promise<void> } {
  const plugin = new PluginProcess(file, output);
  return {
    names: [file.name],
    credentialTypes: ['password'],
    usernameTemplate:
      '{{ printf "v-%s-%s-%s-%s" (.DisplayName | truncate 8) (.RoleName | truncate 8) (random 20) (unix_time) | truncate 63 }}',
    usernameLengthMax: 255,
    open: (details, told) => openDatabase(plugin, details, told),
    close: async () => await plugin.close(),
  };
}

function openDatabase(
  plugin: PluginProcess,
  { fields, password }: ConnectionDetails,
  told: Told | undefined,
): Database {
  const { username = '' } = fields;
  const connection = { settings: fields, username, password: password?.revealText() ?? '' };
  const ask = async (method: string, user: JsonObject, signal: AbortSignal): Promise<unknown> => {
    const answer = await plugin.ask({ method, connection, user }, signal);
    const hide = (text: unknown): string => redact(String(text), [connection.password, user['password']]);
    if (Array.isArray(answer['told'])) for (const statement of answer['told']) told?.(hide(statement));
    const { error } = answer;
    if (!isObject(error)) return answer['value'];
    const message = hide(error['message']).slice(0, errorLengthMax);
    if (error['kind'] === 'login-refused') throw new LoginRefused(message);
    throw new LockstepError(error['kind'] === 'unavailable' ? 'unavailable' : 'failed-precondition', message);
  };
  return {
    verify: async (signal) => void (await ask('verify', {}, signal)),
    createUser: async ({ credential, ...user }, signal) =>
      void (await ask('createUser', { ...user, password: passwordOf(credential) }, signal)),
    changeUser: async ({ credential, ...user }, signal) =>
      void (await ask('changePassword', { ...user, password: passwordOf(credential) }, signal)),
    extendUser: async (user, signal) => void (await ask('extendUser', { ...user }, signal)),
    dropUser: async (user, signal) => void (await ask('dropUser', { ...user }, signal)),
    listUsers: async (signal) => {
      const names = await ask('listUsers', {}, signal);
      if (Array.isArray(names)) return names.map(String);
      throw new LockstepError('failed-precondition', 'the plugin\'s listUsers did not return an array');
    },
    canLogIn: async (account, signal) => (await ask('canLogIn', plainAccount(account), signal)) === true,
    // The process stays running, because other connections share it.
    close: async () => undefined,
  };
}

function plainAccount(account: { readonly username: string; readonly password: Secret }): JsonObject {
  return { username: account.username, password: account.password.revealText() };
}

function passwordOf(credential: Credential): string {
  if (credential.type === 'password') return credential.password.revealText();
  throw new LockstepError('failed-precondition', 'script plugins support only password credentials');
}
