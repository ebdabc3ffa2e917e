import { LockstepError } from '@lockstep/contract/errors';
import { type Command, Option } from 'commander';
import { createApiClient } from '../api.ts';
import { command } from '../command.ts';
import { createLocalError } from '../failure.ts';
import { formatJson, formatValue } from '../output.ts';
import { type GlobalOptions, resolveClientSettings, resolveOutputFormat } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { loadConfigSource } from './server.ts';

interface BreakGlassOptions extends GlobalOptions {
  readonly config?: string;
  readonly file?: string;
  readonly node?: string;
}

/** Builds `lockstep break-glass`, which restores access to a cluster that has no key shares. */
export function buildBreakGlassCommand(terminal: Terminal): Command {
  return command('break-glass', "generate a one-hour root token on a node's machine, if there are no key shares", [
    'lockstep break-glass -f /etc/lockstep/cluster.yaml',
    'lockstep break-glass --config /etc/lockstep/node.json',
  ])
    .addOption(new Option('--config <file>', "the running node's configuration").conflicts(['file', 'node']))
    .option('-f, --file <file>', 'the cluster file of the running node')
    .option('--node <name>', "this node's name in the cluster file (default: chosen by hostname)")
    .action(async (_options: object, self: Command) => {
      const options: BreakGlassOptions = self.optsWithGlobals();
      const format = resolveOutputFormat(options, terminal);
      const token = await requestToken(options, terminal).catch((error: unknown) => {
        throw error instanceof LockstepError ? createLocalError(error.message) : error;
      });
      terminal.print(format === 'json' ? formatJson({ token }) : `${token}\n`);
      terminal.printError('This root token expires in one hour. Revoke it sooner with: lockstep token revoke -self\n');
    });
}

async function requestToken(options: BreakGlassOptions, terminal: Terminal): Promise<string> {
  const { readStartConfig } = await import('@lockstep/server/node/config');
  const { formatLocalUrl } = await import('@lockstep/server/node/listener-config');
  const { requestBreakGlassToken } = await import('@lockstep/server/features/seals/break-glass');
  const { config } = readStartConfig(options.config ?? loadConfigSource(options));
  // Skip certificate verification, because the node's certificate may be expired or not list the local address. This is
  // safe: the request has no token, and the response is encrypted with the node's auto-unseal key.
  const address = options.address ?? formatLocalUrl(config.http);
  const settings = resolveClientSettings(
    { ...options, address, tlsSkipVerify: true },
    { ...terminal, environment: {} },
  );
  const api = createApiClient(settings).withToken(undefined);
  const token = await requestBreakGlassToken(config, Date.now, async (fields) =>
    formatValue((await api.call('write', 'sys/break-glass', fields)).data?.['encrypted_token']),
  );
  return token.revealText();
}
