import { LockstepError } from '@lockstep/contract/errors';
import type { StartConfig } from '@lockstep/server/node/config/config';
import { type Command, Option } from 'commander';
import { type ApiClient, createApiClient } from '../../connection/api.ts';
import { command } from '../../program/command.ts';
import type { CliCommand } from '../../program/command-properties.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson, formatValue } from '../../program/output.ts';
import { type GlobalOptions, resolveClientSettings, resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { loadConfigSource } from '../server/server.ts';

/** The options that select the node on this machine. */
export interface LocalNodeOptions extends GlobalOptions {
  readonly config?: string;
  readonly file?: string;
  readonly node?: string;
}

/** Builds `lockstep break-glass`, which restores access to a cluster that has no key shares. */
export function buildBreakGlassCommand(terminal: Terminal): Command {
  return localNodeCommand(
    'break-glass',
    "generate a one-hour root token on a node's machine, if there are no key shares",
    ['lockstep break-glass -f /etc/lockstep/cluster.yaml', 'lockstep break-glass --config /etc/lockstep/node.json'],
  )
    .setProperties({ usesContext: false })
    .action(async (_options: object, self: Command) => {
      const options: LocalNodeOptions = self.optsWithGlobals();
      const format = resolveOutputFormat(options, terminal);
      const token = await requestToken(options, terminal).catch((error: unknown) => {
        throw error instanceof LockstepError ? createLocalError(error.message) : error;
      });
      terminal.print(format === 'json' ? formatJson({ token }) : `${token}\n`);
      terminal.printError('This root token expires in one hour. Revoke it sooner with: lockstep token revoke --self\n');
    });
}

/** Like `command`, with the {@link LocalNodeOptions}. */
export function localNodeCommand(...definition: Parameters<typeof command>): CliCommand {
  return command(...definition)
    .addOption(new Option('--config <file>', "the running node's configuration").conflicts(['file', 'node']))
    .option('-f, --file <file>', 'the cluster file of the running node')
    .option('--node <name>', "this node's name in the cluster file (default: chosen by hostname)");
}

async function requestToken(options: LocalNodeOptions, terminal: Terminal): Promise<string> {
  const { requestBreakGlassToken } = await import('@lockstep/server/features/cluster/seals/break-glass');
  const { api, config } = await connectToLocalNode(options, terminal);
  const token = await requestBreakGlassToken(config, Date.now, async (fields) =>
    formatValue((await api.call('write', 'sys/break-glass', fields)).data?.['encrypted_token']),
  );
  return token.revealText();
}

/**
 * Reads the configuration of the node on this machine, and returns a client for it that has no token. The client does
 * not verify the certificate, which may be expired or not list the local address, so it must exchange no plaintext
 * secret.
 */
export async function connectToLocalNode(
  options: LocalNodeOptions,
  terminal: Terminal,
): Promise<{ readonly api: ApiClient; readonly config: StartConfig['config'] }> {
  const { readStartConfig } = await import('@lockstep/server/node/config/read-config');
  const { formatLocalUrl } = await import('@lockstep/server/node/config/listener-config');
  const { config } = readStartConfig(options.config ?? loadConfigSource(options));
  const address = options.address ?? formatLocalUrl(config.http);
  const settings = resolveClientSettings(
    { ...options, address, tlsSkipVerify: true, ignoresStoredToken: true },
    { ...terminal, environment: {} },
  );
  return { api: createApiClient(settings).withToken(undefined), config };
}
