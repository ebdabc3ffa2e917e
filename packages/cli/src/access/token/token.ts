import type { Json, JsonObject } from '@lockstep/client/client';
import { type Command, Option } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson, printResponse } from '../../program/output.ts';
import { parseKeyValueOptions, collectRepeatedOption, parseWholeNumber } from '../../program/option-values.ts';
import type { Terminal } from '../../program/terminal.ts';

interface CreateOptions {
  readonly policy?: readonly string[];
  readonly ttl?: string;
  readonly explicitMaxTtl?: string;
  readonly period?: string;
  readonly displayName?: string;
  readonly useLimit?: number;
  readonly metadata?: readonly string[];
  readonly renewable?: string;
  readonly type?: string;
  readonly orphan?: boolean;
  readonly defaultPolicy: boolean;
  readonly id?: string;
  readonly role?: string;
  readonly entityAlias?: string;
  readonly field?: string;
}

interface TokenSelectorOptions {
  readonly accessor?: boolean;
  readonly self?: boolean;
  readonly increment?: string;
  readonly field?: string;
  readonly mode?: 'orphan' | 'path';
}

/** Builds the `lockstep token` command, which creates, inspects, renews and revokes tokens. */
export function buildTokenCommand(connect: SessionFactory): Command {
  return command('token', 'manage tokens', [
    'lockstep token create --orphan --policy=web --ttl=8h',
    'lockstep token lookup',
    'lockstep token revoke --accessor hvs.acc…',
  ])
    .setProperties({ usesLastOptionValue: true })
    .addCommand(capabilities(connect))
    .addCommand(create(connect))
    .addCommand(lookup(connect))
    .addCommand(renew(connect))
    .addCommand(revoke(connect));
}

function create(connect: SessionFactory): Command {
  return command('create', 'issue a token', [
    'lockstep token create --orphan --policy=web --policy=metrics --ttl=8h',
    'lockstep token create --orphan --policy=web --field=token',
  ])
    .setProperties({ isSingleRequest: true })
    .option(
      '--policy <name>',
      "give the token this policy, and none of your entity's; can be repeated",
      collectRepeatedOption,
    )
    .option('--ttl <duration>', "the token's time to live")
    .option('--explicit-max-ttl <duration>', "a maximum lifetime that renewals can't exceed")
    .option('--period <duration>', 'create a periodic token, renewable indefinitely for this period')
    .option('--display-name <name>', 'shown in the audit trail')
    .option('--use-limit <number>', 'the maximum number of uses', parseWholeNumber)
    .option('--metadata <key=value>', 'can be repeated', collectRepeatedOption)
    .option('--renewable <true|false>')
    .option('--type <service|batch>')
    .option('--orphan', 'create a token with no parent and no entity, which can outlive yours')
    .option('--no-default-policy', 'without the policy "default"')
    .option('--role <name>', 'create the token with this token role')
    .option('--entity-alias <name>', 'the entity alias to associate with the token; requires a token role')
    .option('--id <token>', 'the token value (default: random, which is safer)')
    .option('--field <name>', 'print only this field (token, token_accessor, …)')
    .action(async (options: CreateOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const roleSuffix = options.role === undefined ? '' : `/${options.role}`;
      const path =
        options.orphan === true && roleSuffix === '' ? 'auth/token/create-orphan' : `auth/token/create${roleSuffix}`;
      const response = await api.call('write', path, createFields(options));
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
}

function createFields(options: CreateOptions): { [name: string]: Json } {
  const fields: { [name: string]: Json | undefined } = {
    policies: options.policy,
    ttl: options.ttl,
    explicit_max_ttl: options.explicitMaxTtl,
    period: options.period,
    display_name: options.displayName,
    num_uses: options.useLimit,
    meta: options.metadata === undefined ? undefined : parseKeyValueOptions(options.metadata),
    renewable: options.renewable,
    type: options.type,
    no_default_policy: options.defaultPolicy ? undefined : true,
    id: options.id,
    entity_alias: options.entityAlias,
  };
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}

function capabilities(connect: SessionFactory): Command {
  return command('capabilities', "show a token's capabilities on a path (default: your token)", [
    'lockstep token capabilities secret/data/web',
    'lockstep token capabilities hvs.… secret/data/web',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<token-or-path>')
    .argument('[path]')
    .option('--accessor', 'treat the argument as an accessor')
    .action(async (first: string, second: string | undefined, options: TokenSelectorOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const path = second ?? first;
      const response =
        second === undefined
          ? await api.call('write', 'sys/capabilities-self', { path })
          : options.accessor === true
            ? await api.call('write', 'sys/capabilities-accessor', { accessor: first, path })
            : await api.call('write', 'sys/capabilities', { token: first, path });
      const granted = response.data?.['capabilities'];
      const names = Array.isArray(granted) ? granted.map(String).toSorted() : [];
      terminal.print(format === 'json' ? formatJson(names) : `${names.join(', ')}\n`);
    });
}

function lookup(connect: SessionFactory): Command {
  return command('lookup', 'show a token (default: your token)', [
    'lockstep token lookup',
    'lockstep token lookup --accessor hvs.acc…',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('[token]', 'the token or, with --accessor, its accessor; - reads it from stdin')
    .option('--accessor', 'treat the argument as an accessor')
    .option('--field <name>', 'print only this field')
    .action(async (input: string | undefined, options: TokenSelectorOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { suffix, fields } = await selectToken(terminal, input, options);
      const response = await api.call(input === undefined ? 'read' : 'write', `auth/token/lookup${suffix}`, fields);
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
}

function renew(connect: SessionFactory): Command {
  return command('renew', 'renew a token (default: your token)', ['lockstep token renew --increment=8h'])
    .setProperties({ isSingleRequest: true })
    .argument('[token]')
    .option('--accessor', 'treat the argument as an accessor')
    .option('-i, --increment <duration>', 'the requested time to live')
    .action(async (input: string | undefined, options: TokenSelectorOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { suffix, fields } = await selectToken(terminal, input, options);
      const response = await api.call('write', `auth/token/renew${suffix}`, {
        ...fields,
        increment: options.increment,
      });
      printResponse(terminal, response, { format, done: '' });
    });
}

function revoke(connect: SessionFactory): Command {
  return command('revoke', 'revoke a token, its child tokens and their leases', [
    'lockstep token revoke hvs.…',
    'lockstep token revoke --accessor hvs.acc…',
    'lockstep token revoke --self',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('[token]', 'the token or, with --accessor, its accessor; - reads it from stdin')
    .option('--accessor', 'treat the argument as an accessor')
    .option('--self', 'revoke your own token')
    .addOption(
      new Option('--mode <name>', "orphan keeps the token's children; path revokes all tokens from a login path")
        .choices(['orphan', 'path'])
        .conflicts(['self', 'accessor']),
    )
    .action(async (input: string | undefined, options: TokenSelectorOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      if ((input === undefined) !== (options.self === true))
        throw createLocalError('give a token, or --self for your own');
      const { suffix, fields } = await selectToken(terminal, input, options);
      const response =
        options.mode === 'path'
          ? await api.call('write', `sys/leases/revoke-prefix/${input}`, { sync: true })
          : await api.call('write', `auth/token/revoke${options.mode === 'orphan' ? '-orphan' : suffix}`, fields);
      printResponse(terminal, response, { format, done: 'Success! Revoked token (if it existed)' });
    });
}

/** Returns the end of the path, and the fields, with which a request names a token. */
async function selectToken(
  terminal: Terminal,
  input: string | undefined,
  { accessor = false }: TokenSelectorOptions,
): Promise<{ readonly suffix: string; readonly fields: JsonObject }> {
  // With an empty shell variable, the command would otherwise act on the caller's own token.
  if (input === undefined && accessor) throw createLocalError('--accessor needs an accessor as the argument');
  if (input === undefined) return { suffix: '-self', fields: {} };
  const value = input === '-' ? (await terminal.readStdin()).trim() : input;
  return accessor ? { suffix: '-accessor', fields: { accessor: value } } : { suffix: '', fields: { token: value } };
}
