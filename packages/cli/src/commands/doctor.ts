import { hostname } from 'node:os';
import type { JsonObject } from '@lockstep/client/client';
import { type Command, Option } from 'commander';
import { readNodeConfigFile } from '../bootstrap/node-config-file.ts';
import { readClusterFileNodes, readNodeConfigFromClusterFile } from '../bootstrap/node-from-file.ts';
import { command, type SessionFactory } from '../command.ts';
import { listConfiguredAddresses } from '../debug/local-files.ts';
import { checkCluster } from '../doctor/check-cluster.ts';
import type { DoctorFinding } from '../doctor/finding.ts';
import { diagnoseLocalFiles } from '../doctor/machine.ts';
import { createLocalError } from '../failure.ts';
import { formatJson } from '../output.ts';
import type { Terminal } from '../terminal.ts';

const exitProblem = 2;

interface DoctorOptions {
  readonly config?: string;
  readonly file?: string;
  readonly node?: string;
}

/** Builds the `lockstep doctor` command, which reports current and upcoming problems and suggests a fix for each. */
export function buildDoctorCommand(connect: SessionFactory): Command {
  return command('doctor', 'check the cluster for current and upcoming problems; exits with 2 if it finds a problem', [
    'lockstep doctor',
    'lockstep doctor -f /etc/lockstep/cluster.yaml',
    'lockstep doctor --config /etc/lockstep/node.json',
  ])
    .option(
      '-f, --file <file>',
      "the cluster file: check this node's files, and probe each node if the cluster is down",
    )
    .option('--node <name>', "this node's name in the cluster file (default: chosen by hostname)")
    .addOption(new Option('--config <file>', 'as -f, for a node configuration').conflicts(['file', 'node']))
    .action(async (options: DoctorOptions, self: Command) => {
      const { api, format, terminal, exitWith } = connect(self);
      const local = checkLocalFiles(options, terminal);
      const findings = [...(await checkCluster(api, local.addresses)), ...local.findings];
      terminal.print(
        format === 'json' ? formatJson(findings.map((item) => ({ ...item }))) : findings.map(formatFinding).join(''),
      );
      if (findings.some(({ level }) => level === 'problem')) exitWith(exitProblem);
    });
}

interface LocalCheck {
  readonly findings: readonly DoctorFinding[];
  /** The API addresses of the nodes in the file. */
  readonly addresses: readonly string[];
}

function checkLocalFiles({ config, file, node }: DoctorOptions, terminal: Terminal): LocalCheck {
  const check = (source: string, content: JsonObject): LocalCheck => ({
    findings: diagnoseLocalFiles(source, content),
    addresses: listConfiguredAddresses(content),
  });
  if (config !== undefined) return check(config, readNodeConfigFile(config));
  if (file === undefined) {
    if (node !== undefined) throw createLocalError('--node needs a cluster file: add -f');
    return { findings: [], addresses: [] };
  }
  const { addresses, hasHost } = readClusterFileNodes(file, hostname());
  if (node !== undefined || hasHost) return check(file, readNodeConfigFromClusterFile(file, node, hostname()));
  terminal.printError(
    `${file} has no entry for hostname ${hostname()}, so no local files were checked. On a node, add --node.\n`,
  );
  return { findings: [], addresses };
}

function formatFinding({ level, message, fix }: DoctorFinding): string {
  return `${level.padEnd(9)}${message}\n${fix === undefined ? '' : `         → ${fix}\n`}`;
}
