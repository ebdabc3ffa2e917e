import type { Json, JsonObject } from '@lockstep/client/client';
import { shell, type Words, words } from '@lockstep/contract/command-line';
import { type Command, Option } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import {
  addImpactOptions,
  approveChange,
  approveWrite,
  type ImpactOptions,
} from '../../access/reports/approve-change.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import type { CliCommand } from '../../program/command-properties.ts';
import { formatDuration } from '../../config/cluster-file/duration.ts';
import { collectRepeatedOption, parseKeyValueOptions } from '../../program/option-values.ts';
import { formatJson, printResponse, formatValue } from '../../program/output.ts';
import { formatUnwrappedTable } from '../../program/terminal-width.ts';

interface EnableOptions {
  readonly path?: string;
  readonly description?: string;
  readonly defaultLeaseTtl?: string;
  readonly maxLeaseTtl?: string;
  readonly version?: string;
  readonly options?: readonly string[];
  readonly listingVisibility?: string;
  readonly pluginVersion?: string;
  readonly pluginWaitsForStandby?: string;
  readonly auditNonHmacRequestKeys?: readonly string[];
  readonly auditNonHmacResponseKeys?: readonly string[];
}

/** The differences between the `secrets` and `auth` commands, which otherwise manage mounts identically. */
interface MountCategory {
  readonly command: 'secrets' | 'auth';
  readonly api: string;
  /** The term that Vault's CLI uses for this kind of mount. */
  readonly label: string;
  readonly types: string;
  readonly examples: { readonly enable: readonly Words[]; readonly at: string };
}

const secrets: MountCategory = {
  command: 'secrets',
  api: 'sys/mounts',
  label: 'secrets engine',
  types: 'kv, pki, transit, ssh',
  examples: { enable: [words`--version=2 kv`, words`--path=pki-int --max-lease-ttl=8760h pki`], at: 'pki' },
};
const auth: MountCategory = {
  command: 'auth',
  api: 'sys/auth',
  label: 'auth method',
  types: 'approle, jwt, kubernetes, oidc',
  examples: { enable: [words`approle`, words`--path=people oidc`], at: 'approle' },
};

/** Builds the `lockstep secrets` command, which manages secrets engine mounts. */
export function buildSecretsCommand(connect: SessionFactory): Command {
  return mountsCommand(connect, secrets, 'manage secrets engines').setProperties({ usesLastOptionValue: true });
}

/** Builds the `lockstep auth` command, which manages auth method mounts. */
export function buildAuthCommand(connect: SessionFactory): Command {
  return mountsCommand(connect, auth, 'manage auth methods');
}

function mountsCommand(connect: SessionFactory, category: MountCategory, summary: string): CliCommand {
  const examples = category.examples.enable.map((item) => shell`lockstep ${category.command} enable ${item}`);
  return command(category.command, summary, examples)
    .addCommand(enable(connect, category))
    .addCommand(addImpactOptions(tune(connect, category)))
    .addCommand(addImpactOptions(moveCommand(connect, category)))
    .addCommand(disable(connect, category))
    .addCommand(list(connect, category));
}

function enable(connect: SessionFactory, category: MountCategory): Command {
  const examples = category.examples.enable.map((item) => shell`lockstep ${category.command} enable ${item}`);
  const summary = `mount ${category.label === 'auth method' ? 'an' : 'a'} ${category.label}`;
  const cmd = command('enable', summary, examples).setProperties({ isSingleRequest: true, usesLastOptionValue: true });
  return addEngineOptions(category, cmd)
    .argument('<type>', `such as ${category.types}, or the name of a registered plugin`)
    .option('--path <path>', 'the mount path (default: the type)')
    .option('--description <text>')
    .addOption(defaultLease())
    .addOption(maxLease())
    .addOption(nonHmacKeys('request'))
    .addOption(nonHmacKeys('response'))
    .action(async (input: string, options: EnableOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const named = /^kv-v([12])$/.exec(input)?.[1];
      const type = named === undefined ? input : 'kv';
      const version = options.version ?? named;
      const path = (options.path ?? type).replace(/\/+$/, '');
      const config = buildMountConfig(options);
      const response = await api.call('write', `${category.api}/${path}`, {
        type,
        ...(options.description === undefined ? {} : { description: options.description }),
        ...(Object.keys(config).length === 0 ? {} : { config }),
        ...buildMountOptions(options, version),
      });
      printResponse(terminal, response, {
        format,
        done: `Success! Enabled the ${type} ${category.label} at: ${path}/`,
      });
    });
}

function tune(connect: SessionFactory, category: MountCategory): Command {
  const example = shell`lockstep ${category.command} tune --max-lease-ttl=87600h ${category.examples.at}`;
  const summary = "change a mount's settings; omitted settings keep their values";
  const cmd = command('tune', summary, [example]).setProperties({ isSingleRequest: true, usesLastOptionValue: true });
  return addEngineOptions(category, cmd)
    .argument('<path>')
    .option('--description <text>')
    .addOption(defaultLease())
    .addOption(maxLease())
    .addOption(nonHmacKeys('request'))
    .addOption(nonHmacKeys('response'))
    .action(async (path: string, options: EnableOptions & ImpactOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const at = path.replace(/\/+$/, '');
      const entry = `${category.api}/${at}/tune`;
      const fields = {
        ...buildMountConfig(options),
        ...(options.description === undefined ? {} : { description: options.description }),
        ...buildMountOptions(options, options.version),
      };
      if (!(await approveWrite(session, { operation: 'write', path: entry, fields }, options))) return;
      const response = await api.call('write', entry, fields);
      printResponse(terminal, response, { format, done: `Success! Tuned the ${category.label} at: ${at}/` });
    });
}

function addEngineOptions({ command: name }: MountCategory, cmd: Command): Command {
  cmd
    .option('--options <key=value>', 'an option of the engine or plugin (repeatable)', collectRepeatedOption)
    .option('--listing-visibility <unauth|hidden>', 'whether the mount is listed before login, as on the login page')
    .option('--plugin-version <version>', 'the registered version of a plugin; tune switches to it at once')
    .addOption(
      new Option(
        '--plugin-waits-for-standby <true|false>',
        "whether a plugin's writes wait for the standby region (default: true)",
      ).choices(['true', 'false']),
    );
  if (name === 'auth') return cmd;
  return cmd.option('--version <1|2>', 'the kv version: 2 keeps versions of each secret, 1 (default) does not');
}

function buildMountOptions({ options: pairs = [] }: EnableOptions, version: string | undefined): JsonObject {
  const options = { ...parseKeyValueOptions(pairs), ...(version === undefined ? {} : { version }) };
  return Object.keys(options).length === 0 ? {} : { options };
}

function defaultLease(): Option {
  return new Option('--default-lease-ttl <duration>', 'the TTL for requests that specify none (default: 768h)');
}

function maxLease(): Option {
  return new Option('--max-lease-ttl <duration>', 'the maximum TTL, also for certificates (default: 768h)');
}

function nonHmacKeys(part: 'request' | 'response'): Option {
  const help = `a ${part} field that the audit log records without hashing; can be repeated, and "" clears the list`;
  return new Option(`--audit-non-hmac-${part}-keys <field>`, help).argParser(collectRepeatedOption);
}

function buildMountConfig(options: EnableOptions): JsonObject {
  const requestKeys = options.auditNonHmacRequestKeys?.flatMap((keys) => keys.split(','));
  const responseKeys = options.auditNonHmacResponseKeys?.flatMap((keys) => keys.split(','));
  return {
    ...(options.defaultLeaseTtl === undefined ? {} : { default_lease_ttl: options.defaultLeaseTtl }),
    ...(options.maxLeaseTtl === undefined ? {} : { max_lease_ttl: options.maxLeaseTtl }),
    ...(options.listingVisibility === undefined ? {} : { listing_visibility: options.listingVisibility }),
    ...(options.pluginVersion === undefined ? {} : { plugin_version: options.pluginVersion }),
    ...(options.pluginWaitsForStandby === undefined
      ? {}
      : { plugin_waits_for_standby: options.pluginWaitsForStandby === 'true' }),
    ...(requestKeys === undefined ? {} : { audit_non_hmac_request_keys: requestKeys }),
    ...(responseKeys === undefined ? {} : { audit_non_hmac_response_keys: responseKeys }),
  };
}

function disable(connect: SessionFactory, category: MountCategory): Command {
  const example = shell`lockstep ${category.command} disable ${category.examples.at}`;
  const summary = 'disable a mount and delete all its data';
  const cmd = command('disable', summary, [example]).setProperties({ isSingleRequest: true });
  return addImpactOptions(cmd)
    .argument('<path>')
    .action(async (path: string, options: ImpactOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const entry = `${category.api}/${path.replace(/\/+$/, '')}`;
      if (!(await approveChange(session, { operation: 'delete', path: entry }, options))) return;
      const response = await api.call('delete', entry);
      printResponse(terminal, response, {
        format,
        done: `Success! Disabled the ${category.label} (if it existed) at: ${path}`,
      });
    });
}

function list(connect: SessionFactory, category: MountCategory): Command {
  return command('list', 'list mounts', [shell`lockstep ${category.command} list --detailed`])
    .setProperties({ isSingleRequest: true })
    .option('--detailed', 'include TTLs, options and versions')
    .action(async ({ detailed }: { readonly detailed?: boolean }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {} } = await api.call('read', category.api);
      if (format === 'json') {
        terminal.print(formatJson(data));
        return;
      }
      const columns = detailed === true ? [...basicColumns, ...detailColumns] : basicColumns;
      const rows = Object.keys(data)
        .toSorted()
        .map((path) => {
          const mount = data[path];
          return [path, ...columns.map(([, read]) => (isJsonObject(mount) ? read(mount) : ''))];
        });
      terminal.print(formatUnwrappedTable(['Path', ...columns.map(([heading]) => heading)], rows));
    });
}

type Column = readonly [heading: string, read: (mount: JsonObject) => string];

const basicColumns: readonly Column[] = [
  ['Type', ({ type, closing }) => (closing === true ? `${formatValue(type)} (closing)` : formatValue(type))],
  ['Accessor', ({ accessor }) => formatValue(accessor)],
  ['Description', ({ description }) => formatValue(description ?? '')],
];

const detailColumns: readonly Column[] = [
  ['Default TTL', ({ config }) => formatTtl(config, 'default_lease_ttl')],
  ['Max TTL', ({ config }) => formatTtl(config, 'max_lease_ttl')],
  ['Options', ({ options }) => formatValue(options)],
  ['UUID', ({ uuid }) => formatValue(uuid)],
  ['Version', ({ plugin_version: version }) => formatValue(version || 'n/a')],
  ['Running Version', ({ running_plugin_version: version }) => formatValue(version || 'n/a')],
];

function formatTtl(config: Json | undefined, name: string): string {
  const seconds = isJsonObject(config) ? config[name] : undefined;
  return seconds === undefined || seconds === 0 ? 'system' : formatDuration(seconds);
}

function moveCommand(connect: SessionFactory, category: MountCategory): Command {
  const example = shell`lockstep ${category.command} move ${category.examples.at}/ other/`;
  return command('move', 'move a mount to another path, and revoke the leases from the old path', [example])
    .setProperties({ isSingleRequest: true })
    .argument('<from>')
    .argument('<to>')
    .action(async (from: string, to: string, options: ImpactOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const at = (path: string): string => `${category.command === 'auth' ? 'auth/' : ''}${path.replace(/\/+$/, '')}`;
      const fields = { from: at(from), to: at(to) };
      if (!(await approveChange(session, { operation: 'write', path: 'sys/remount', fields }, options))) return;
      const response = await api.call('write', 'sys/remount', fields);
      if (format === 'json') return printResponse(terminal, response, { format, done: '' });
      for (const warning of response.warnings) terminal.printError(`WARNING! ${warning}\n`);
      terminal.print(`Success! Moved the ${category.label} ${from} to: ${to}\n`);
    });
}
