import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import { createApiClient } from '../../connection/api.ts';
import type { CommandSession } from '../../program/command.ts';
import {
  deleteContext,
  findContext,
  type NamedContext,
  writeContext,
  writeCurrentContextName,
} from '../../connection/context/contexts.ts';
import { CliConnectionError, CliError, CliForeignResponseError, createLocalError } from '../../program/failure.ts';
import { mergeHeaders, parseHeaderOptions } from '../../connection/gateway-headers.ts';
import { decodeUserInvitation } from '../../workloads/host/enrollment-token.ts';
import { requireAddress, requireNoConnectionOptions } from '../../workloads/host/invitation.ts';
import { obtainCaPem, overrideTrust } from '../../workloads/host/token-trust.ts';
import { type GlobalOptions, resolveClientSettings } from '../../connection/settings.ts';
import { splitAddresses } from '../../connection/token-source.ts';
import { getConfigFolder, writePrivateFile } from '../../program/user-files.ts';
import { readNewPassword } from './new-password.ts';

/**
 * Sets the invited user's password, and selects a new context. Returns its session, and the fields of the first login.
 */
export async function acceptInvitation(
  outer: CommandSession,
  options: GlobalOptions,
  text: string,
  fields: JsonObject,
): Promise<{ readonly session: CommandSession; readonly fields: JsonObject }> {
  requireNoConnectionOptions('login', options);
  if (Object.keys(fields).some((name) => name !== 'password'))
    throw createLocalError('an invitation takes only the field password');
  const { homeDirectory: home, environment, printError } = outer.terminal;
  const { regions, namespace, trust, username, secret, expiresMs } = decodeUserInvitation(text);
  if (Date.now() >= expiresMs)
    throw createLocalError(`the invitation expired at ${new Date(expiresMs).toJSON()}`, 'Ask for a new one.');
  const address = options.address ?? regions.flatMap(([, list]) => list).join();
  const addresses = splitAddresses(address).map(requireAddress);
  const name =
    options.context ||
    findFreeName(
      home,
      `${username.replace(/@.*/, '').replaceAll('.', '-').slice(0, 16)}.${addresses[0]?.host.slice(-39)}`,
    );
  if (findContext(home, name) !== undefined)
    throw createLocalError(`the context "${name}" exists`, 'An invitation creates a context. Choose another name.');
  const caPem = await obtainCaPem(outer.settings, overrideTrust(trust, options.caCert), addresses);
  printError(`You are invited to ${address}${namespace && `, namespace ${namespace},`} as ${username}.\n`);
  if (addresses.some(({ isPlain }) => isPlain))
    printError('WARNING! With http://, your password is sent unencrypted.\n');
  const password = await readNewPassword({ session: outer, mount: 'userpass', fields }, 'password');
  // Write the files first, so that an unwritable folder does not spend the invitation.
  const caFile = join(getConfigFolder(home), 'contexts', `${name}.pem`);
  if (caPem !== undefined) writePrivateFile(caFile, caPem);
  const headers = mergeHeaders(parseHeaderOptions(options.header));
  const context = { name, address, headers, username, namespace: namespace || undefined, caCert: caPem && caFile };
  const session = openContext(outer, context);
  await session.api.call('write', `sys/users/${username}/accept`, { secret, password }).catch((error: unknown) => {
    if (!(error instanceof CliError)) throw error;
    const isUnknown = error.status === undefined || error.status === 409 || error.status >= 500;
    const hasMissedNode = error instanceof CliForeignResponseError || error instanceof CliConnectionError;
    if (isUnknown && !hasMissedNode) {
      const hint = `If ${shell`lockstep login --context=${name}`} refuses your new password, use the invitation again.`;
      throw new CliError(error.exitCode, error.message, hint);
    }
    deleteContext(home, name);
    rmSync(caFile, { force: true });
    throw error;
  });
  writeCurrentContextName(home, name);
  printError(`Your password is set, and the context "${name}" is selected. Next time, run: lockstep login\n`);
  for (const variable of Object.keys(environment))
    if (environment[variable] && /^(LOCKSTEP|VAULT)_(CONTEXT|ADDR|TOKEN|CACERT|NAMESPACE)$/.test(variable))
      printError(`WARNING! ${variable} is set: unset it, so that later commands use this context.\n`);
  return { session, fields: { username, password } };
}

/** Saves a context. Its session ignores the variables, which could replace the CA or turn verification off. */
function openContext(outer: CommandSession, context: NamedContext): CommandSession {
  const { selectProxy, timeoutMs, serverName } = outer.settings;
  writeContext(outer.terminal.homeDirectory, context);
  const saved = resolveClientSettings({ context: context.name }, { ...outer.terminal, environment: {} });
  const settings = { ...saved, selectProxy, timeoutMs, serverName };
  return { ...outer, settings, api: createApiClient(settings) };
}

/** An invitation never replaces a context, because its sender could then redirect the commands that name it. */
function findFreeName(home: string, wanted: string): string {
  const base = wanted.toLowerCase().replaceAll(/^[\W_]+|[^\w.-]/g, '');
  let name = base;
  for (let count = 2; findContext(home, name) !== undefined; count++) name = `${base}-${count}`;
  return name;
}
