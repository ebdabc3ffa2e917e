import { createHash } from 'node:crypto';
import { parseAddress } from '@lockstep/client/addresses';
import type { JsonObject } from '@lockstep/contract/json';
import type { Command } from 'commander';
import { type ApiClient, createApiClient, selectServingNode } from '../../connection/api.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';
import { defaultPort } from '../../connection/token-source.ts';
import { locateFolder } from '../../cluster/up/node-folder.ts';

/** Lifetime of the link. It leaves time to accept the browser's warning about the node's certificate. */
const linkTtl = '2m';
/**
 * Other users of the machine can read the browser's arguments, so its URL lacks this many characters of the wrapping
 * token. They hold 48 bits, which nobody can guess within the link's lifetime.
 */
const codeLength = 8;
/** Lifetime of the session's token: a working day. */
const sessionTtl = '12h';

/** Builds the `lockstep console` command, which opens the web console with a child of the user's token. */
export function buildConsoleCommand(connect: SessionFactory): Command {
  return command('console', 'open the web console, with a session that is separate from your token', [
    'lockstep console',
    'lockstep console --no-open    # for a browser on another machine',
  ])
    .setProperties({ fixedFormat: 'table' })
    .option('--no-open', 'only print the link')
    .action(async ({ open }: { readonly open: boolean }, self: Command) => {
      const { settings, terminal } = connect(self);
      if (settings.wrapTtl !== undefined)
        throw createLocalError('console does not support --wrap-ttl', 'Remove it. The link already works only once.');
      const api = createApiClient({ ...(await selectServingNode(settings)), wrapTtl: linkTtl });
      const page = buildConsoleUrl(api.address) + formatQuery(api.namespace.slice(0, -1));
      if (settings.upDirectory !== undefined) {
        const { ca } = locateFolder(terminal, settings.upDirectory);
        terminal.printError(`The browser warns about the node's certificate, unless you have imported its CA: ${ca}\n`);
      }
      const handover = await createHandover(api);
      if (handover === undefined) {
        terminal.printError('Your token cannot create another, so log in with your password or login provider:\n');
        terminal.print(`${page}\n`);
        if (open) await terminal.openUrl?.(page);
        return;
      }

      const { wrappingToken, namespace } = handover;
      const code = wrappingToken.slice(-codeLength);
      const start = `${page}#/handover/${wrappingToken.slice(0, -codeLength)}`;
      const link = `It works once, within ${linkTtl}:\n`;
      terminal.printError(
        open
          ? `Enter this code on the page that opens: ${code}\nIf no browser opens, use this link instead. ${link}`
          : `Open this link. ${link}`,
      );
      terminal.print(`${start}/${code}${formatQuery(namespace)}\n`);
      if (open) await terminal.openUrl?.(start + formatQuery(namespace));
    });
}

/** Returns the URL of the console at a node's address. */
export function buildConsoleUrl(address: string): string {
  const { isPlain, host, port, pathPrefix } = parseAddress(address, defaultPort);
  const origin = `${isPlain ? 'http' : 'https'}://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return new URL(`${origin}${pathPrefix}/ui/`).href;
}

/**
 * Creates a child token, and returns its wrapping token and its namespace. A child has the same policies and entity
 * as its parent, and ends with it. Returns undefined if the token may not have a child.
 *
 * @param api - A client that wraps its responses.
 */
async function createHandover(api: ApiClient): Promise<{ wrappingToken: string; namespace: string } | undefined> {
  try {
    const { data = {} } = await api.forLookup().call('read', 'auth/token/lookup-self');
    if (data['type'] === 'batch' || data['num_uses'] !== 0) return undefined;
    const namespace = formatValue(data['namespace_path'] ?? '');
    const meta = { console_owner: describeOwner(data) };
    const fields = { display_name: 'console', meta, ttl: sessionTtl, explicit_max_ttl: sessionTtl };
    const { wrapInfo = {} } = await api.inNamespace(`/${namespace}`).call('write', 'auth/token/create', fields);
    return { wrappingToken: formatValue(wrapInfo['token']), namespace };
  } catch (error) {
    if (error instanceof CliError && error.subcode === 'policy') return undefined;
    throw error;
  }
}

/**
 * Returns the name by which the console, together with the entity, recognizes a later session of the same person. Only
 * a login shows who holds a token, because one that is created for a colleague inherits the creator's entity.
 *
 * @param parent - The response data of `auth/token/lookup-self`.
 */
function describeOwner(parent: JsonObject): string {
  const isLogin = Boolean(parent['entity_id']) && !formatValue(parent['path']).startsWith('auth/token/');
  if (isLogin) return formatValue(parent['display_name']);
  // The audit log does not hash metadata, and an accessor can revoke its token.
  return createHash('sha256').update(formatValue(parent['accessor'])).digest('hex');
}

function formatQuery(namespace: string): string {
  return namespace === '' ? '' : `?namespace=${encodeURIComponent(namespace)}`;
}
