import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import type { NodeResponse } from '../../connection/node-response.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import type { CliCommand } from '../../program/command-properties.ts';
import { formatTable, formatValue, printResponse, type TableRow } from '../../program/output.ts';

interface RotationOptions {
  readonly mount: string;
  readonly field?: string;
  readonly force?: boolean;
  readonly gracePeriod?: string;
}

/** Builds the `lockstep pki rotation` command. Each subcommand prints the status of the rotation. */
export function buildPkiRotationCommand(connect: SessionFactory): Command {
  const subcommand = (name: string, summary: string, examples: readonly string[] = []): CliCommand =>
    addMountOptions(command(name, summary, examples), 'pki');
  const run = (self: Command, step: string, fields: JsonObject = {}): Promise<void> =>
    printRotation(connect, self, { step, fields });
  return command('rotation', 'follow and control the automatic rotation of a CA', [
    'lockstep write pki/config/rotation enabled=true ttl=8760h',
    'lockstep pki rotation status',
  ])
    .setProperties({ isSingleRequest: true })
    .addCommand(buildStatusCommand(connect, 'pki'))
    .addCommand(
      subcommand('start', 'prepare the next CA now')
        .setProperties({ isSingleRequest: true })
        .action((_options, self: Command) => run(self, 'start')),
    )
    .addCommand(
      subcommand('activate', 'make the prepared CA the default issuer now')
        .setProperties({ isSingleRequest: true })
        .option('--force', 'activate a new root early although its predecessor has a max_path_length')
        .action(({ force }: RotationOptions, self: Command) => run(self, 'activate', { force })),
    )
    .addCommand(
      subcommand('taint', 'replace a CA whose key is compromised, and revoke it', [
        'lockstep pki rotation taint default --grace-period=30m',
      ])
        .setProperties({ isSingleRequest: true })
        .argument('<issuer>', 'a name, an ID, or "default"')
        .option('--grace-period <duration>', 'time for clients to renew before the revocation (default: 10m)')
        .action((issuer: string, { gracePeriod }: RotationOptions, self: Command) =>
          run(self, 'taint', { issuer_ref: issuer, grace_period: gracePeriod }),
        ),
    );
}

/** Builds the `lockstep spiffe` command. */
export function buildSpiffeCommand(connect: SessionFactory): Command {
  const examples = ['lockstep spiffe rotation status'];
  const taint = addMountOptions(
    command('taint', 'replace all keys at once, which invalidates every SVID', []),
    'spiffe',
  )
    .setProperties({ isSingleRequest: true })
    .action((_options, self: Command) => printRotation(connect, self, { step: 'taint', fields: {} }));
  return command('spiffe', 'manage the keys of a SPIFFE trust domain', examples).addCommand(
    command('rotation', 'follow and control the automatic rotation of the keys', examples)
      .setProperties({ isSingleRequest: true })
      .addCommand(buildStatusCommand(connect, 'spiffe'))
      .addCommand(taint),
  );
}

function buildStatusCommand(connect: SessionFactory, defaultMount: string): Command {
  return addMountOptions(command('status', 'show the stage, the next step and what delays it', []), defaultMount)
    .setProperties({ isSingleRequest: true })
    .action((_options, self: Command) => printRotation(connect, self));
}

const addMountOptions = (subcommand: CliCommand, defaultMount: string): CliCommand =>
  subcommand
    .option('--mount <path>', 'where the engine is mounted', defaultMount)
    .option('--field <name>', 'print only this field');

/** Reads the status, or takes a step, and prints the response. */
async function printRotation(
  connect: SessionFactory,
  self: Command,
  write?: { readonly step: string; readonly fields: JsonObject },
): Promise<void> {
  const { mount, field } = self.opts<RotationOptions>();
  const { api, format, terminal } = connect(self);
  const response =
    write === undefined
      ? await api.call('read', `${mount}/rotation`)
      : await api.call('write', `${mount}/rotation/${write.step}`, write.fields);
  if (format !== 'table' || field !== undefined || response.data === undefined)
    return printResponse(terminal, response, { format, field, done: '' });
  for (const warning of response.warnings) terminal.printError(`WARNING! ${warning}\n`);
  terminal.print(formatTable(listStatusRows(response)));
}

/**
 * Returns the fields that have a value, and a row for each late reporter, issuer that awaits its removal, and failing
 * federation.
 */
function listStatusRows({ data = {} }: NodeResponse): readonly TableRow[] {
  const { retiring, tainted, late_reporters: late, failing_federations: failing, ...fields } = data;
  const listIssuers = (name: string, issuers: typeof retiring, verb: string): readonly TableRow[] =>
    (Array.isArray(issuers) ? issuers.filter(isJsonObject) : []).map(({ issuer_id: id, time }) => [
      name,
      `${formatValue(id)}, to be ${verb} ${time === '' ? 'after its replacement' : `at ${formatValue(time)}`}`,
    ]);
  return [
    ...Object.entries(fields).filter(([, value]) => value !== '' && value !== 0),
    ...(Array.isArray(late) ? late.filter(isJsonObject) : []).map(
      ({ name, caller, time }): TableRow => [
        'late_reporter',
        `${name === '' ? '' : `${formatValue(name)} of `}${formatValue(caller)}, last recorded at ${formatValue(time)}`,
      ],
    ),
    ...listIssuers('tainted', tainted, 'revoked'),
    ...listIssuers('retiring', retiring, 'deleted'),
    ...(Array.isArray(failing) ? failing.filter(isJsonObject) : []).map(
      ({ trust_domain: domain, error, fetched_time: time }): TableRow => [
        'failing_federation',
        `${formatValue(domain)}, ${time === '' ? 'never fetched' : `last fetched at ${formatValue(time)}`}: ${formatValue(error)}`,
      ],
    ),
  ];
}
