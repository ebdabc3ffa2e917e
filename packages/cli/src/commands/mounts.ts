import type { Json, JsonObject } from '@lockstep/client/client';
import { type Command, Option } from 'commander';
import { isObject } from '../api.ts';
import { command, type Connect } from '../command.ts';
import { spelledDuration } from '../declarative/duration.ts';
import { grid, json, printAnswer, spelled } from '../output.ts';

interface EnableOptions {
  readonly path?: string;
  readonly description?: string;
  readonly defaultLeaseTtl?: string;
  readonly maxLeaseTtl?: string;
  readonly version?: string;
}

/** The differences between the `secrets` and `auth` commands, which otherwise manage mounts identically. */
interface Mounts {
  readonly command: 'secrets' | 'auth';
  readonly api: string;
  /** The term that Vault's CLI uses for this kind of mount. */
  readonly called: string;
  readonly types: string;
  readonly examples: { readonly enable: readonly string[]; readonly at: string };
}

const secrets: Mounts = {
  command: 'secrets',
  api: 'sys/mounts',
  called: 'secrets engine',
  types: 'kv, pki, transit, ssh',
  examples: { enable: ['-version=2 kv', '-path=pki-int -max-lease-ttl=8760h pki'], at: 'pki' },
};
const auth: Mounts = {
  command: 'auth',
  api: 'sys/auth',
  called: 'auth method',
  types: 'approle, jwt, kubernetes, oidc',
  examples: { enable: ['approle', '-path=people oidc'], at: 'approle' },
};

/** Builds `secrets`, which manages secrets engine mounts. */
export function secretsCommand(connect: Connect): Command {
  return mountsCommand(connect, secrets, 'manage secrets engines');
}

/** Builds `auth`, which manages auth method mounts. */
export function authCommand(connect: Connect): Command {
  return mountsCommand(connect, auth, 'manage auth methods');
}

function mountsCommand(connect: Connect, of: Mounts, summary: string): Command {
  const examples = of.examples.enable.map((one) => `lockstep ${of.command} enable ${one}`);
  return command(of.command, summary, examples)
    .addCommand(enable(connect, of))
    .addCommand(tune(connect, of))
    .addCommand(move(connect, of))
    .addCommand(disable(connect, of))
    .addCommand(list(connect, of));
}

function enable(connect: Connect, of: Mounts): Command {
  const examples = of.examples.enable.map((one) => `lockstep ${of.command} enable ${one}`);
  return versioned(of, command('enable', `mount ${of.called === 'auth method' ? 'an' : 'a'} ${of.called}`, examples))
    .argument('<type>', of.types)
    .option('--path <path>', 'the mount path (default: the type)')
    .option('--description <text>')
    .addOption(defaultLease())
    .addOption(maxLease())
    .action(async (given: string, options: EnableOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const named = /^kv-v([12])$/.exec(given)?.[1];
      const type = named === undefined ? given : 'kv';
      const version = options.version ?? named;
      const path = (options.path ?? type).replace(/\/+$/, '');
      const config = leases(options);
      const answer = await api.call('write', `${of.api}/${path}`, {
        type,
        ...(options.description === undefined ? {} : { description: options.description }),
        ...(Object.keys(config).length === 0 ? {} : { config }),
        ...(version === undefined ? {} : { options: { version } }),
      });
      printAnswer(terminal, answer, { format, done: `Success! Enabled the ${type} ${of.called} at: ${path}/` });
    });
}

function tune(connect: Connect, of: Mounts): Command {
  const example = `lockstep ${of.command} tune -max-lease-ttl=87600h ${of.examples.at}`;
  return versioned(of, command('tune', "change a mount's settings; omitted settings keep their values", [example]))
    .argument('<path>')
    .option('--description <text>')
    .addOption(defaultLease())
    .addOption(maxLease())
    .action(async (path: string, options: EnableOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const at = path.replace(/\/+$/, '');
      const answer = await api.call('write', `${of.api}/${at}/tune`, {
        ...leases(options),
        ...(options.description === undefined ? {} : { description: options.description }),
        ...(options.version === undefined ? {} : { options: { version: options.version } }),
      });
      printAnswer(terminal, answer, { format, done: `Success! Tuned the ${of.called} at: ${at}/` });
    });
}

function versioned({ command: name }: Mounts, made: Command): Command {
  if (name === 'auth') return made;
  return made.option('--version <1|2>', 'the kv version: 2 keeps versions of each secret, 1 (default) does not');
}

function defaultLease(): Option {
  return new Option('--default-lease-ttl <duration>', 'the TTL for requests that specify none (default: 768h)');
}

function maxLease(): Option {
  return new Option('--max-lease-ttl <duration>', 'the maximum TTL, also for certificates (default: 768h)');
}

function leases(options: EnableOptions): { readonly [name: string]: string } {
  return {
    ...(options.defaultLeaseTtl === undefined ? {} : { default_lease_ttl: options.defaultLeaseTtl }),
    ...(options.maxLeaseTtl === undefined ? {} : { max_lease_ttl: options.maxLeaseTtl }),
  };
}

function disable(connect: Connect, of: Mounts): Command {
  const example = `lockstep ${of.command} disable ${of.examples.at}`;
  return command('disable', 'disable a mount and delete all its data', [example])
    .argument('<path>')
    .action(async (path: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const answer = await api.call('delete', `${of.api}/${path.replace(/\/+$/, '')}`);
      printAnswer(terminal, answer, {
        format,
        done: `Success! Disabled the ${of.called} (if it existed) at: ${path}`,
      });
    });
}

function list(connect: Connect, of: Mounts): Command {
  return command('list', 'list mounts', [`lockstep ${of.command} list -detailed`])
    .option('--detailed', 'include TTLs, options and versions')
    .action(async ({ detailed }: { readonly detailed?: boolean }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {} } = await api.call('read', of.api);
      if (format === 'json') {
        terminal.print(json(data));
        return;
      }
      const columns = detailed === true ? [...listed, ...details] : listed;
      const rows = Object.keys(data)
        .toSorted()
        .map((path) => {
          const mount = data[path];
          return [path, ...columns.map(([, read]) => (isObject(mount) ? read(mount) : ''))];
        });
      terminal.print(grid(['Path', ...columns.map(([heading]) => heading)], rows));
    });
}

type Column = readonly [heading: string, read: (mount: JsonObject) => string];

const listed: readonly Column[] = [
  ['Type', ({ type, closing }) => (closing === true ? `${spelled(type)} (closing)` : spelled(type))],
  ['Accessor', ({ accessor }) => spelled(accessor)],
  ['Description', ({ description }) => spelled(description ?? '')],
];

const details: readonly Column[] = [
  ['Default TTL', ({ config }) => leaseTime(config, 'default_lease_ttl')],
  ['Max TTL', ({ config }) => leaseTime(config, 'max_lease_ttl')],
  ['Options', ({ options }) => spelled(options)],
  ['UUID', ({ uuid }) => spelled(uuid)],
];

function leaseTime(config: Json | undefined, name: string): string {
  const seconds = isObject(config) ? config[name] : undefined;
  return seconds === undefined || seconds === 0 ? 'system' : spelledDuration(seconds);
}

function move(connect: Connect, of: Mounts): Command {
  const example = `lockstep ${of.command} move ${of.examples.at}/ other/`;
  return command('move', 'move a mount to another path, and revoke the leases from the old path', [example])
    .argument('<from>')
    .argument('<to>')
    .action(async (from: string, to: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const at = (path: string): string => `${of.command === 'auth' ? 'auth/' : ''}${path.replace(/\/+$/, '')}`;
      const answer = await api.call('write', 'sys/remount', { from: at(from), to: at(to) });
      if (format === 'json') printAnswer(terminal, answer, { format, done: '' });
      else terminal.print(`Success! Moved the ${of.called} ${from} to: ${to}\n`);
    });
}
