import { shell } from '@lockstep/contract/command-line';
import type { Command } from 'commander';
import { getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { readContext } from '../../connection/context/contexts.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import {
  getEnvironmentAddress,
  type GlobalOptions,
  namesAddress,
  resolveClientSettings,
} from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { findTokenHelper } from '../../connection/token-helper.ts';
import { listMemberAddresses } from '../../connection/token-members.ts';
import {
  describeTokenSource,
  includesAddresses,
  isSameAddress,
  splitAddresses,
} from '../../connection/token-source.ts';
import { openTokenStore, type TokenStore } from '../../connection/token-store.ts';

/** Throws if `storeToken` could not store a token of the session's address. */
export function requireTokenStore({ settings, terminal }: CommandSession): void {
  const context = settings.context === undefined ? undefined : readContext(terminal.homeDirectory, settings.context);
  if (context !== undefined && !isSameAddress(context.address, settings.address))
    throw createLocalError(
      `the context "${context.name}" is for ${context.address}, so it cannot store a token for ${settings.address}`,
      'Remove --address, or use --no-store.',
    );
  findTokenHelper(terminal);
}

/** Stores a token for the session's cluster, and returns the description of the store. */
export async function storeToken(session: CommandSession, token: string): Promise<string> {
  const { settings, terminal } = session;
  const members = settings.context === undefined ? await listMemberAddresses(session.api) : [];
  // The context may have changed during an interactive login.
  requireTokenStore(session);
  const store = openSessionStore(session);
  try {
    store.write(token, members);
  } catch (error) {
    throw error instanceof CliError ? createLocalError(error.message, 'Use --no-store, or set LOCKSTEP_TOKEN.') : error;
  }
  if (settings.tokenSource.kind === 'variable')
    terminal.printError(
      `WARNING! ${settings.tokenSource.name} is set: later commands use it instead of the stored token.\n`,
    );
  return store.description;
}

function openSessionStore({ settings, terminal }: CommandSession): TokenStore {
  const context = settings.context === undefined ? undefined : readContext(terminal.homeDirectory, settings.context);
  return openTokenStore(terminal, context, settings.address);
}

/** Builds the `lockstep logout` command. */
export function buildLogoutCommand(connect: SessionFactory): Command {
  return command('logout', 'revoke and delete the token that login stored', [
    'lockstep logout',
    'lockstep logout --context=prod',
  ])
    .setProperties({ fixedFormat: 'table' })
    .option('--no-revoke', 'only delete the token, so that its child tokens and leases stay valid')
    .action(async ({ revoke }: { readonly revoke: boolean }, self: Command) => {
      const session = connect(self, { ignoresStoredToken: true });
      const { api, settings, terminal } = session;
      const store = openSessionStore(session);
      const stored = store.read();
      if (settings.tokenSource.kind === 'variable')
        terminal.printError(`WARNING! ${settings.tokenSource.name} is set. Its token is not affected.\n`);
      if (stored === undefined) return terminal.print(`There is no token in ${store.description}.\n`);
      const { token, address = getEnvironmentAddress(terminal) } = stored;
      if (revoke && !includesAddresses(address, settings.address))
        throw createLocalError(
          `the token in ${store.description} is for ${address}`,
          `Add ${shell`--address=${splitAddresses(address)[0]}`}, or --no-revoke.`,
        );
      const outcome = revoke ? await revokeToken(api.forLookup().withToken(token)) : 'It was not revoked.';
      store.erase();
      terminal.print(`Success! Deleted the token in ${store.description}. ${outcome}\n`);
    });
}

/** Revokes the client's token and describes the outcome. Throws if another attempt could succeed. */
async function revokeToken(api: ApiClient): Promise<string> {
  const isRefusal = (error: unknown): boolean => error instanceof CliError && [400, 403].includes(error.status ?? 0);
  try {
    const lookup = await api.call('read', 'auth/token/lookup-self').catch((error: unknown) => {
      if (!isRefusal(error)) throw error;
    });
    // A root token may be the only way to administer the cluster.
    if (getStringArrayField(lookup?.data ?? {}, 'policies').includes('root'))
      return 'It is a root token, so it was not revoked; lockstep token revoke does that.';
    await api.call('write', 'auth/token/revoke-self');
    return 'It was revoked.';
  } catch (error) {
    if (isRefusal(error)) return 'It was not revoked: it has expired, is a batch token, or may not revoke itself.';
    if (!(error instanceof CliError)) throw error;
    throw new CliError(error.exitCode, error.message, 'The token is still stored. Try again, or use --no-revoke.');
  }
}

/** Builds the `lockstep print` command. */
export function buildPrintCommand(terminal: Terminal): Command {
  const token = command('token', 'print the token that commands use', [
    'LOCKSTEP_TOKEN=$(lockstep print token) lockstep step-down --address=https://node-2.example.com:8200',
  ])
    .setProperties({ fixedFormat: 'table' })
    .action((_options: object, self: Command) => {
      const options: GlobalOptions = self.optsWithGlobals();
      const given = resolveClientSettings(options, terminal);
      const { tokenSource: source } = given;
      // If no address is named, the question is not about the default address.
      const settings =
        given.token === undefined && source.kind === 'stored' && !namesAddress(options, terminal)
          ? resolveClientSettings({ ...options, context: '', address: source.address }, terminal)
          : given;
      if (settings.token === undefined) throw createLocalError('there is no token', describeTokenSource(settings));
      terminal.print(`${settings.token}\n`);
    });
  return command('print', 'print the current token', []).addCommand(token);
}
