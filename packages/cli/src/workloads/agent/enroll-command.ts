import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import type { Terminal } from '../../program/terminal.ts';
import { withOptions } from './agent-options.ts';

/** Builds the `lockstep agent enroll` command. Its code loads on demand, because a running agent does not need it. */
export function buildEnrollCommand(terminal: Terminal): Command {
  return command('enroll', "write this machine's login and CA, for an invitation or a group's enrollment rule", [
    'lockstep agent enroll --service orders',
    'lockstep agent enroll --config agent.yaml @token.txt',
    'lockstep agent enroll --group web --login aws --address https://lockstep.example.com:8200 --service orders',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('[token]', 'the token of lockstep host invite, or @FILE (default: read it from stdin)')
    .option('--group <name>', 'use no token; the agent enrolls in this host group when it starts')
    .option(
      '--login <method>',
      "with --group, the machine's identity: aws, jwt,jwt_file=FILE or cert,cert_file=FILE,key_file=FILE",
    )
    .option(
      '--service <name>',
      'add this service to the configuration; repeatable',
      (value: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), value],
    )
    .action(withOptions(async (options, [source]) => (await import('./enroll.ts')).enroll(terminal, options, source)));
}
