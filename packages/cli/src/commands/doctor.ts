import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { type Api, isObject } from '../api.ts';
import { command, type Connect } from '../command.ts';
import { clusterFindings } from '../doctor/cluster.ts';
import { type Finding, problem } from '../doctor/finding.ts';
import { machineFindings } from '../doctor/machine.ts';
import { lookAt, nodeFindings } from '../doctor/node.ts';
import { Failure } from '../failure.ts';
import { json, spelled } from '../output.ts';

const exitProblem = 2;

/** Builds `doctor`, which reports current and upcoming problems and suggests a fix for each. */
export function doctorCommand(connect: Connect): Command {
  return command('doctor', 'check the cluster for current and upcoming problems; exits with 2 if it finds a problem', [
    'lockstep doctor',
    'lockstep doctor --config /etc/lockstep/node.json',
  ])
    .option('--config <file>', 'also check the files named in this local node configuration')
    .action(async ({ config }: { readonly config?: string }, self: Command) => {
      const { api, format, terminal, exitWith } = connect(self);
      const found = [...(await clusterWide(api)), ...(config === undefined ? [] : machineFindings(config))];
      terminal.print(format === 'json' ? json(found.map((one) => ({ ...one }))) : found.map(told).join(''));
      if (found.some(({ level }) => level === 'problem')) exitWith(exitProblem);
    });
}

/** Runs as many checks as the cluster can serve. `sys/health` needs neither a token nor a quorum, so it comes first. */
async function clusterWide(api: Api): Promise<readonly Finding[]> {
  const read = async (path: string): Promise<JsonObject> => (await api.call('read', path)).data ?? {};
  const now = new Date();
  const asked = await lookAt(api, { name: 'the node', address: api.address });
  let found = nodeFindings(asked, now);
  if (asked.health?.['sealed'] === true) return found;
  try {
    const members = await read('sys/cluster/members');
    const nodes = (Array.isArray(members['members']) ? members['members'] : []).filter(isObject);
    const seen = await Promise.all(
      nodes.map((node) => lookAt(api, { name: spelled(node['name']), address: spelled(node['api_address']) })),
    );
    found = seen.flatMap((node) => nodeFindings(node, now));
    return [
      ...found,
      ...clusterFindings({
        members,
        upgrade: await read('sys/cluster/upgrade'),
        seals: await read('sys/seals'),
        leases: await read('sys/leases'),
        audit: await read('sys/audit'),
      }),
    ];
  } catch (fault) {
    if (!(fault instanceof Failure)) throw fault;
    const mend = fault.hint ?? 'run lockstep status on each node; docs/operations/recovery.md covers a lost quorum';
    const failed = problem(`the cluster can't be checked: ${fault.message.replaceAll(/\s+/g, ' ')}`, mend);
    return [...found.filter(({ level }) => level !== 'ok'), failed];
  }
}

function told({ level, what, mend }: Finding): string {
  return `${level.padEnd(9)}${what}\n${mend === undefined ? '' : `         → ${mend}\n`}`;
}
