import type { HealthFinding } from '@lockstep/reports/health/finding';
import { type Command, Option } from 'commander';
import { readLocalFiles } from '../bootstrap/node-config-file.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { checkCluster } from '../doctor/check-cluster.ts';
import { diagnoseLocalFiles } from '../doctor/machine.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { listResultLines } from '../../program/terminal-width.ts';
import { splitAddresses } from '../../connection/token-source.ts';
import { requestCorrection } from '../time/time.ts';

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
    .action(async ({ config, file, node: nodeName }: DoctorOptions, self: Command) => {
      const { api, settings, format, terminal, exitWith } = connect(self);
      const { node, addresses } = await readLocalFiles(
        { config, file, nodeName, nameOption: '--node' },
        terminal.printError,
      );
      const localFindings = node === undefined ? [] : diagnoseLocalFiles(node.file, node.config);
      // Only the local options apply, because `--address` may name another node or a load balancer.
      const readLocalTime =
        node === undefined
          ? undefined
          : () => requestCorrection('rewind', { ...self.opts<DoctorOptions>(), dryRun: true }, terminal);
      const known = [...splitAddresses(settings.address), ...addresses];
      const isManaged = settings.upDirectory !== undefined;
      const findings = [...(await checkCluster(api.forLookup(), known, readLocalTime, isManaged)), ...localFindings];
      findings.sort((a, b) => Number(b.level === 'problem') - Number(a.level === 'problem'));
      terminal.print(
        format === 'json' ? formatJson(findings.map((item) => ({ ...item }))) : findings.map(formatFinding).join(''),
      );
      if (findings.some(({ level }) => level === 'problem')) exitWith(exitProblem);
    });
}

function formatFinding({ level, message, fix }: HealthFinding): string {
  return `${listResultLines(level, formatPrintable(message), fix).join('\n')}\n`;
}
