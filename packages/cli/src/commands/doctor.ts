import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { type ApiClient, isObject } from '../api.ts';
import { command, type SessionFactory } from '../command.ts';
import { diagnoseCluster } from '../doctor/cluster.ts';
import { type DoctorFinding, createProblemFinding } from '../doctor/finding.ts';
import { diagnoseLocalFiles } from '../doctor/machine.ts';
import { probeNode, diagnoseNode } from '../doctor/node.ts';
import { CliError } from '../failure.ts';
import { formatJson, formatValue } from '../output.ts';

const exitProblem = 2;

/** Builds the `lockstep doctor` command, which reports current and upcoming problems and suggests a fix for each. */
export function buildDoctorCommand(connect: SessionFactory): Command {
  return command('doctor', 'check the cluster for current and upcoming problems; exits with 2 if it finds a problem', [
    'lockstep doctor',
    'lockstep doctor --config /etc/lockstep/node.json',
  ])
    .option('--config <file>', 'also check the files named in this local node configuration')
    .action(async ({ config }: { readonly config?: string }, self: Command) => {
      const { api, format, terminal, exitWith } = connect(self);
      const findings = [...(await checkCluster(api)), ...(config === undefined ? [] : diagnoseLocalFiles(config))];
      terminal.print(
        format === 'json' ? formatJson(findings.map((item) => ({ ...item }))) : findings.map(formatFinding).join(''),
      );
      if (findings.some(({ level }) => level === 'problem')) exitWith(exitProblem);
    });
}

/**
 * Runs the cluster checks and returns their results. Starts with `sys/health`, which works even without a token or a
 * quorum.
 */
export async function checkCluster(api: ApiClient): Promise<readonly DoctorFinding[]> {
  const read = async (path: string, query?: JsonObject): Promise<JsonObject> =>
    (await api.call('read', path, query)).data ?? {};
  const now = new Date();
  const initialNode = await probeNode(api, { name: 'the node', address: api.address });
  let findings = diagnoseNode(initialNode, now);
  if (initialNode.health === undefined || initialNode.health['sealed'] === true) return findings;
  try {
    const members = await read('sys/cluster/members');
    const nodes = (Array.isArray(members['members']) ? members['members'] : []).filter(isObject);
    const probes = await Promise.all(
      nodes.map((node) =>
        probeNode(api, { name: formatValue(node['name']), address: formatValue(node['api_address']) }),
      ),
    );
    findings = probes.flatMap((node) => diagnoseNode(node, now));
    return [
      ...findings,
      ...diagnoseCluster({
        members,
        upgrade: await read('sys/cluster/upgrade'),
        seals: await read('sys/seals'),
        leases: await read('sys/leases', { include_child_namespaces: true }),
        sealStatus: await read('sys/seal-status'),
        audit: await read('sys/audit'),
      }),
    ];
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const fix = error.hint ?? 'run lockstep status on each node; docs/operations/recovery.md covers a lost quorum';
    const failed = createProblemFinding(`the cluster can't be checked: ${error.message.replaceAll(/\s+/g, ' ')}`, fix);
    return [...findings.filter(({ level }) => level !== 'ok'), failed];
  }
}

function formatFinding({ level, message, fix }: DoctorFinding): string {
  return `${level.padEnd(9)}${message}\n${fix === undefined ? '' : `         → ${fix}\n`}`;
}
