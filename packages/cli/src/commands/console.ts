import { parseAddress } from '@lockstep/client/addresses';
import type { Command } from 'commander';
import { type ApiClient, createApiClient } from '../api.ts';
import { command, type SessionFactory } from '../command.ts';
import { CliError, createLocalError } from '../failure.ts';
import { formatValue } from '../output.ts';
import { defaultPort } from '../token-source.ts';

/** Lifetime of the link. It leaves time to accept the browser's warning about the node's certificate. */
const linkTtl = '2m';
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
      const api = createApiClient({ ...settings, wrapTtl: linkTtl });
      const route = await createHandoverRoute(api);
      const url = `${buildConsoleUrl(api.address)}${formatQuery(api.namespace.slice(0, -1))}${route ?? ''}`;
      terminal.printError(
        route === undefined
          ? 'Your token cannot create another, so log in on this page with your password or login provider:\n'
          : `If no browser opens, open this link. It works once, within ${linkTtl}:\n`,
      );
      terminal.print(`${url}\n`);
      if (open) await terminal.openUrl?.(url);
    });
}

/** Returns the URL of the console at a node's address. */
export function buildConsoleUrl(address: string): string {
  const { isPlain, host, port, pathPrefix } = parseAddress(address, defaultPort);
  const origin = `${isPlain ? 'http' : 'https'}://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return new URL(`${origin}${pathPrefix}/ui/`).href;
}

/**
 * Creates a child token, and returns the URL fragment with its wrapping token. A child has the same policies and entity
 * as its parent, and ends with it. Returns undefined if the token may not have a child.
 *
 * @param api - A client that wraps its responses.
 */
async function createHandoverRoute(api: ApiClient): Promise<string | undefined> {
  try {
    const { data = {} } = await api.forLookup().call('read', 'auth/token/lookup-self');
    if (data['type'] === 'batch' || data['num_uses'] !== 0) return undefined;
    const namespace = formatValue(data['namespace_path'] ?? '');
    const fields = { display_name: 'console', ttl: sessionTtl, explicit_max_ttl: sessionTtl };
    const { wrapInfo = {} } = await api.inNamespace(`/${namespace}`).call('write', 'auth/token/create', fields);
    return `#/handover/${formatValue(wrapInfo['token'])}${formatQuery(namespace)}`;
  } catch (error) {
    if (error instanceof CliError && error.subcode === 'policy') return undefined;
    throw error;
  }
}

function formatQuery(namespace: string): string {
  return namespace === '' ? '' : `?namespace=${encodeURIComponent(namespace)}`;
}
