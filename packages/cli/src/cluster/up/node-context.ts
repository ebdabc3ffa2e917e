// The CLI context through which the user reaches a node of `lockstep up`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shell } from '@lockstep/contract/command-line';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import {
  findContext,
  listContextNames,
  type NamedContext,
  readCurrentContextName,
  writeContext,
  writeCurrentContextName,
} from '../../connection/context/contexts.ts';
import { CliError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';
import type { Terminal } from '../../program/terminal.ts';
import { getConfigFolder, writePrivateFile } from '../../program/user-files.ts';
import { tokenPeriodSeconds } from './limits.ts';
import type { NodeFolder } from './node-folder.ts';
import { connect, type NodeSession, withRootToken } from './node-session.ts';

/** The name of the tokens that 0.1.0-rc.2 saved. They have no link to their node, so its removal does not end them. */
const unlinkedTokenName = 'token-up-admin';

export function findNodeContext({ homeDirectory: home }: Terminal, folder: NodeFolder): NamedContext | undefined {
  for (const name of listContextNames(home))
    try {
      const context = findContext(home, name);
      if (context?.upDirectory === folder.path) return context;
    } catch (error) {
      // Another cluster's damaged context must not stop this node.
      if (!(error instanceof CliError)) throw error;
    }
  return undefined;
}

/**
 * Saves the node's context with a valid administrator's token, and returns its name. It replaces no other context, and
 * does not undo the user's later choice of another one.
 *
 * @param isRestored - The node may be a trial of a backup, so it must not take the selection from a live one.
 */
export async function saveContext(session: NodeSession, isRestored = false): Promise<string> {
  const { terminal, folder, config } = session;
  const home = terminal.homeDirectory;
  const earlier = findNodeContext(terminal, folder);
  const token = (await renewToken(session)) ?? (await createToken(session, earlier));
  const name = earlier?.name ?? chooseName(listContextNames(home));
  const ca = copyCa(session, name);
  // With a certificate of the user's own, the system's CAs apply unless she has set another.
  const otherCa = earlier?.caCert === ca ? undefined : earlier?.caCert;
  const caCert = config.http.tls === 'node-certificate' ? ca : otherCa;
  writeContext(home, { ...earlier, name, address: listAddresses(session), caCert, token, upDirectory: folder.path });
  if ((earlier === undefined && !isRestored) || readCurrentContextName(home) === undefined)
    writeCurrentContextName(home, name);
  return name;
}

/** Lists the current members in the context, so that commands still work while this node is down. */
export function updateAddresses(session: NodeSession): void {
  const context = findNodeContext(session.terminal, session.folder);
  if (context === undefined) return;
  writeContext(session.terminal.homeDirectory, { ...context, address: listAddresses(session) });
}

/** The context has its own copy, because another user could create a deleted folder again, with a CA of her own. */
function copyCa({ terminal, folder }: NodeSession, name: string): string {
  const file = join(getConfigFolder(terminal.homeDirectory), 'contexts', `${name}.pem`);
  writePrivateFile(file, readFileSync(folder.ca));
  return file;
}

/**
 * A new member must have proven the keys, because a join token alone must not get its holder the administrator's token.
 */
export function listAddresses({ terminal, folder, config, node }: NodeSession): string {
  const isListed = (url: string) => findNodeContext(terminal, folder)?.address.split(',').includes(url);
  return [config.advertised.api, ...node.peerUrls.filter((url) => node.hasProvenKeys(url) || isListed(url))].join(',');
}

/** Renews and returns the context's token. Returns undefined if it is invalid, or this node has not created it. */
export async function renewToken(session: NodeSession): Promise<string | undefined> {
  const { token } = findNodeContext(session.terminal, session.folder) ?? {};
  const { node_id } = getObjectField(await lookUpToken(session, token), 'meta') ?? {};
  if (node_id !== String(session.node.id)) return undefined;
  await (await connect(session, token)).call('write', 'auth/token/renew-self');
  return token;
}

/** Creates a token that ends when the node is removed, because it derives from the node's root token. */
async function createToken(session: NodeSession, earlier: NamedContext | undefined): Promise<string> {
  const fields = {
    policies: ['admin'],
    period: tokenPeriodSeconds,
    display_name: `up-${session.node.name}`,
    meta: { node_id: String(session.node.id) },
  };
  const { display_name, meta, accessor } = await lookUpToken(session, earlier?.token);
  const { auth } = await withRootToken(session, async (api) => {
    if (earlier?.entityId !== undefined)
      try {
        const own = { entity_id: earlier.entityId, display_name: earlier.username };
        return await api.call('write', 'auth/token/create-orphan', { ...fields, ...own });
      } catch (error) {
        // The person has been removed, disabled or contained. The machine's owner still administers the cluster.
        if (!(error instanceof CliError && (error.status === 400 || error.status === 403))) throw error;
        session.terminal.printError(`WARNING! Your context no longer acts as ${earlier.username}: ${error.message}\n`);
      }
    return await api.call('write', 'auth/token/create-orphan', fields);
  });
  // Revoking the replaced token would stop every command that `lockstep run` has started with it.
  if (display_name === unlinkedTokenName && !meta)
    session.terminal.printError(
      'Your context has a new token. The earlier one stays valid for the programs that use it, such as lockstep run.\n' +
        `After you have restarted them, revoke it and the tokens that it has created: ${shell`lockstep token revoke --accessor ${formatValue(accessor)}`}\n`,
    );
  return formatValue(auth?.['client_token']);
}

/** Returns a token's properties, or none if it is invalid. */
async function lookUpToken(session: NodeSession, token: string | undefined): Promise<JsonObject> {
  if (token === undefined) return {};
  const api = await connect(session, token);
  try {
    return (await api.call('read', 'auth/token/lookup-self')).data ?? {};
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return {};
    throw error;
  }
}

function chooseName(taken: readonly string[]): string {
  let name = 'local';
  for (let number = 2; taken.includes(name); number++) name = `local-${number}`;
  return name;
}
