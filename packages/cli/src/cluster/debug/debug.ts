import { existsSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { decodeLossily } from '@lockstep/client/text-decoding';
import type { ReadOptions } from '@lockstep/client/text-file';
import { getErrorMessage } from '@lockstep/contract/errors';
import { createTarArchive } from '@lockstep/storage/tar';
import { type Command, Option } from 'commander';
import { createApiClient } from '../../connection/api.ts';
import { readLocalFiles } from '../bootstrap/node-config-file.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { collectSupportBundle } from '../debug/collect.ts';
import { sanitizeNodeConfig, extractRecentServerLogLines } from '../debug/local-files.ts';
import { checkCluster } from '../doctor/check-cluster.ts';
import { diagnoseLocalFiles } from '../doctor/machine.ts';
import { createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import { readFileOrStdin } from '../../program/text-input.ts';

/** Maximum size of the log that `debug` searches. */
const logFileBytesMax = 64 * 1024 * 1024;

interface Options {
  readonly output?: string;
  readonly node?: readonly string[];
  readonly config?: string;
  readonly file?: string;
  readonly nodeName?: string;
  readonly logFile?: string;
  readonly metricsTokenFile?: string;
}

/**
 * Maximum timeout of each API request. It is short because, in a cluster without a quorum, every authenticated request
 * can hang for the full timeout.
 */
const requestTimeoutMsMax = 10_000;

/** Builds the `lockstep debug` command, which writes a support bundle. */
export function buildDebugCommand(connect: SessionFactory): Command {
  return command('debug', 'write a support bundle with the status, metrics and logs of all nodes, without secrets', [
    'lockstep debug',
    'journalctl -u lockstep -o cat -n 20000 | lockstep debug -f /etc/lockstep/cluster.yaml --log-file=- --metrics-token-file=metrics-token',
  ])
    .setProperties({ isPinned: true })
    .option('--output <file>', 'the archive to create (default: lockstep-debug-TIME.tar.gz)')
    .option('--node <url>', 'also collect from this node; repeatable', (url, urls?: readonly string[]) => [
      ...(urls ?? []),
      url,
    ])
    .option(
      '-f, --file <file>',
      "the cluster file: include this node's configuration without secrets, and collect from its nodes",
    )
    .option('--node-name <name>', "this node's name in the cluster file (default: chosen by hostname)")
    .addOption(new Option('--config <file>', 'as -f, for a node configuration').conflicts(['file', 'nodeName']))
    .option('--log-file <file>', 'include the Lockstep log lines in this file, or - for stdin')
    .option('--metrics-token-file <file>', 'read metrics with this token, which works while sealed or without a quorum')
    .action(async (options: Options, self: Command) => {
      const session = connect(self);
      const { settings } = session;
      const timeoutMs = Math.min(settings.timeoutMs, requestTimeoutMsMax);
      const api = createApiClient({ ...settings, namespace: '', timeoutMs });
      await writeSupportBundle({ ...session, api }, options);
    });
}

async function writeSupportBundle(
  { api, format, terminal, exitWith }: CommandSession,
  options: Options,
): Promise<void> {
  const now = new Date();
  const { output = `lockstep-debug-${now.toISOString().replaceAll(/:|\.\d+/g, '')}.tar.gz` } = options;
  if (existsSync(output)) throw createLocalError(`${output} already exists`, 'Choose another file with --output.');
  const read = async (path: string | undefined, readOptions?: ReadOptions): Promise<string | undefined> =>
    path === undefined ? undefined : await readFileOrStdin(path, terminal.readStdin, readOptions);
  const { config, file, nodeName } = options;
  const local = await readLocalFiles({ config, file, nodeName, nameOption: '--node-name' }, terminal.printError);
  // A log may have any bytes, and only its Lockstep lines are kept.
  const log = await read(options.logFile, { bytesMax: logFileBytesMax, decode: decodeLossily });
  const metricsToken = await read(options.metricsTokenFile);
  const addresses = [...(options.node ?? []), ...local.addresses];
  terminal.printError('Collecting from the cluster…\n');
  const [{ files, nodes, missing }, findings] = await Promise.all([
    collectSupportBundle(api, { addresses, metricsToken }),
    checkCluster(api, addresses),
  ]);
  const localFindings = local.node === undefined ? [] : diagnoseLocalFiles(local.node.file, local.node.config);
  files.set('doctor.json', formatJson([...findings, ...localFindings].map((finding) => ({ ...finding }))));
  if (local.node !== undefined) files.set('local/config.json', formatJson(sanitizeNodeConfig(local.node.config)));
  if (log !== undefined) files.set('local/log.txt', extractRecentServerLogLines(log));
  const index = { time: now.toISOString(), nodes, files: [...files.keys()].toSorted(), missing };
  files.set('index.json', formatJson(index));
  const entries = new Map([...files].map(([name, text]) => [`lockstep-debug/${name}`, text]));
  try {
    writeFileSync(output, gzipSync(createTarArchive(entries, now.getTime())), { flag: 'wx', mode: 0o600 });
  } catch (cause) {
    throw createLocalError(`cannot write ${output}: ${getErrorMessage(cause)}`);
  }
  const responding = nodes.filter(({ responded }) => responded).length;
  if (responding === 0) exitWith(remoteErrorExitCode);
  if (format === 'json') return terminal.print(formatJson({ file: output, ...index }));
  terminal.print(`Wrote ${output}: ${files.size} files, from ${responding} of ${nodes.length} nodes.\n`);
  if (missing.length > 0)
    terminal.printError(
      `${missing.length} items could not be collected; index.json gives the reasons.\n` +
        'If the cluster is sealed or has no quorum, add -f, --config or --node, --metrics-token-file and --log-file.\n',
    );
}
