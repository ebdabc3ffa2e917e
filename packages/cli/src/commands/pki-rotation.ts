import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { isObject, type NodeResponse } from '../api.ts';
import { command, type SessionFactory } from '../command.ts';
import { formatTable, formatValue, printResponse, type TableRow } from '../output.ts';

interface RotationOptions {
  readonly mount: string;
  readonly field?: string;
  readonly force?: boolean;
  readonly gracePeriod?: string;
}

/** Builds the `lockstep pki rotation` command. Each subcommand prints the status of the rotation. */
export function buildRotationCommand(connect: SessionFactory): Command {
  const subcommand = (name: string, summary: string, examples: readonly string[] = []): Command =>
    command(name, summary, examples)
      .option('--mount <path>', 'where the engine is mounted', 'pki')
      .option('--field <name>', 'print only this field');
  const run = async (self: Command, step: string | undefined, fields: JsonObject = {}): Promise<void> => {
    const { mount, field } = self.opts<RotationOptions>();
    const { api, format, terminal } = connect(self);
    const response =
      step === undefined
        ? await api.call('read', `${mount}/rotation`)
        : await api.call('write', `${mount}/rotation/${step}`, fields);
    if (format !== 'table' || field !== undefined || response.data === undefined)
      return printResponse(terminal, response, { format, field, done: '' });
    for (const warning of response.warnings) terminal.printError(`WARNING! ${warning}\n`);
    terminal.print(formatTable(listStatusRows(response)));
  };
  return command('rotation', 'follow and control the automatic rotation of a CA', [
    'lockstep write pki/config/rotation enabled=true ttl=8760h',
    'lockstep pki rotation status',
  ])
    .addCommand(
      subcommand('status', 'show the stage, the next step and what delays it').action((_options, self: Command) =>
        run(self, undefined),
      ),
    )
    .addCommand(subcommand('start', 'prepare the next CA now').action((_options, self: Command) => run(self, 'start')))
    .addCommand(
      subcommand('activate', 'make the prepared CA the default issuer now')
        .option('--force', 'activate a new root early although its predecessor has a max_path_length')
        .action(({ force }: RotationOptions, self: Command) => run(self, 'activate', { force })),
    )
    .addCommand(
      subcommand('taint', 'replace a CA whose key is compromised, and revoke it', [
        'lockstep pki rotation taint default -grace-period=30m',
      ])
        .argument('<issuer>', 'a name, an ID, or "default"')
        .option('--grace-period <duration>', 'time for clients to renew before the revocation (default: 10m)')
        .action((issuer: string, { gracePeriod }: RotationOptions, self: Command) =>
          run(self, 'taint', { issuer_ref: issuer, grace_period: gracePeriod }),
        ),
    );
}

/** Returns the fields that have a value, and a row for each late reporter and each issuer that awaits its deletion or revocation. */
function listStatusRows({ data = {} }: NodeResponse): readonly TableRow[] {
  const { retiring, tainted, late_reporters: late, ...fields } = data;
  const listIssuers = (name: string, issuers: typeof retiring, verb: string): readonly TableRow[] =>
    (Array.isArray(issuers) ? issuers.filter(isObject) : []).map(({ issuer_id: id, time }) => [
      name,
      `${formatValue(id)}, to be ${verb} ${time === '' ? 'after its replacement' : `at ${formatValue(time)}`}`,
    ]);
  return [
    ...Object.entries(fields).filter(([, value]) => value !== '' && value !== 0),
    ...(Array.isArray(late) ? late.filter(isObject) : []).map(
      ({ name, caller, time }): TableRow => [
        'late_reporter',
        `${name === '' ? '' : `${formatValue(name)} of `}${formatValue(caller)}, last recorded at ${formatValue(time)}`,
      ],
    ),
    ...listIssuers('tainted', tainted, 'revoked'),
    ...listIssuers('retiring', retiring, 'deleted'),
  ];
}
