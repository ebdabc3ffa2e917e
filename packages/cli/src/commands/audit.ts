import type { TrailReport } from '@lockstep/audit/verify-trail';
import type { Command } from 'commander';
import { command, type Connect } from '../command.ts';
import { exitRemote } from '../failure.ts';
import { json } from '../output.ts';
import { type GlobalOptions, readFormat } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { auditDeviceCommands } from './audit-devices.ts';
import { headsCommand, type HeadsOptions, knownHeads } from './audit-heads.ts';
import { filesHelp, queryCommand, reading } from './audit-query.ts';

/** Builds `audit`, which manages audit devices and verifies and searches their logs. */
export function auditCommand(connect: Connect, terminal: Terminal, exitWith: (code: number) => void): Command {
  const made = command('audit', 'manage audit devices, and verify and search audit logs', []);
  for (const device of auditDeviceCommands(connect)) made.addCommand(device);
  return made
    .addCommand(headsCommand(connect))
    .addCommand(verifyCommand(connect, terminal, exitWith))
    .addCommand(queryCommand(connect, terminal));
}

function verifyCommand(connect: Connect, terminal: Terminal, exitWith: (code: number) => void): Command {
  return command('verify', 'detect removed, modified, reordered or truncated lines; exits with 2 if there are any', [
    'lockstep audit verify /var/log/lockstep/audit.log*',
    'lockstep audit verify --heads heads.json /var/log/lockstep/audit.log*',
  ])
    .argument('<file...>', filesHelp)
    .option('--heads <file>', 'use saved output of lockstep audit heads instead of querying the cluster')
    .option('--offline', 'verify without heads; a truncated log is not detected')
    .action(async (files: readonly string[], options: HeadsOptions, self: Command) => {
      const format = readFormat(self.optsWithGlobals<GlobalOptions>(), terminal);
      // Load the heads first, so that the files read afterwards must contain them.
      const heads = await knownHeads(options, { connect, terminal, self });
      const { oldestFirst } = await import('@lockstep/audit/read-trail');
      const { verifyTrail } = await import('@lockstep/audit/verify-trail');
      const report = await reading(async () => await verifyTrail(await oldestFirst(files), heads));
      terminal.print(format === 'json' ? json(reported(report)) : told(report));
      if (report.problemCount > 0) exitWith(exitRemote);
    });
}

function reported({ lines, runs, of, problems, problemCount }: TrailReport): Parameters<typeof json>[0] {
  return {
    lines,
    ...(of === undefined ? {} : { node: of.node, device: of.device }),
    runs: runs.map(({ run, firstSequence, lastSequence, lost }) => ({
      run,
      first_sequence: firstSequence,
      last_sequence: lastSequence,
      lost,
    })),
    problem_count: problemCount,
    problems: problems.map((problem) => ({ ...problem })),
  };
}

function told({ lines, runs, of, problems, problemCount }: TrailReport): string {
  const found = problems.map(({ file, line, problem }) => `${file}:${line}: ${problem}\n`).join('');
  const more = problemCount > problems.length ? `and ${problemCount - problems.length} more\n` : '';
  const lost = runs.reduce((sum, run) => sum + run.lost, 0);
  const declared = lost === 0 ? '' : `, ${lost} declared lost (their requests were not answered)`;
  const whose = of === undefined ? 'the node' : `device ${of.device} of node ${of.node}`;
  return `${found}${more}${lines} lines, ${runs.length} runs of ${whose}${declared}, ${problemCount} problems\n`;
}
