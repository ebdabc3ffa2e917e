import type { Command } from 'commander';
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { parseKeyValues } from '../../program/key-values.ts';
import { defaultQuotasPath, namespaceAccessFields, namespaceQuotaFields, parseDescendantPath } from './namespaces.ts';
import { formatJson, formatValue, printResponse } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

interface LimitOptions {
  readonly reset?: boolean;
}

interface QuotaOptions extends LimitOptions {
  readonly default?: boolean;
}

/** Builds the `lockstep namespace quota` command. */
export function buildNamespaceQuotaCommand(connect: SessionFactory): Command {
  return command('quota', "show a namespace's quotas and usage, or set quotas; they count its descendants too", [
    'lockstep namespace quota shop max_leases=10000 max_mounts=20',
    'lockstep namespace quota shop',
    'lockstep namespace quota --namespace=shop',
    'lockstep namespace quota --default max_tokens=2000',
  ])
    .argument('[path]', 'a namespace below the current one; omit it to show the current namespace')
    .argument('[key=value...]', `${namespaceQuotaFields.join(', ')}; 0 is unlimited`)
    .option('--reset', 'remove all quotas')
    .option('--default', 'show or set the quotas that new namespaces get; needs the root namespace')
    .action(async (first: string | undefined, rest: readonly string[], options: QuotaOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { path, pairs } = splitArguments(first, rest);
      const isReset = options.reset === true;
      const entry = getQuotaPath(path, { isDefault: options.default === true, isChange: isReset || pairs.length > 0 });
      const fields = await parseKeyValues(pairs, terminal);
      await changeLimits(api, entry, { fields, known: namespaceQuotaFields, isReset });
      const { data = {} } = await api.call('read', entry);
      terminal.print(format === 'json' ? formatJson(data) : formatQuotas(data));
    });
}

function getQuotaPath(
  path: string | undefined,
  { isDefault, isChange }: { readonly isDefault: boolean; readonly isChange: boolean },
): string {
  if (isDefault && path !== undefined) throw createLocalError('--default takes no namespace');
  if (isDefault) return defaultQuotasPath;
  if (path !== undefined) return `sys/quotas/namespace/${parseDescendantPath(path)}`;
  if (isChange) throw createLocalError('name a namespace below the current one: quotas are set from above');
  return 'sys/quotas/usage';
}

/** Separates the optional path from the `key=value` arguments that follow it. */
function splitArguments(
  first: string | undefined,
  rest: readonly string[],
): { readonly path: string | undefined; readonly pairs: readonly string[] } {
  return first?.includes('=') === true ? { path: undefined, pairs: [first, ...rest] } : { path: first, pairs: rest };
}

function formatQuotas(data: JsonObject): string {
  const usage = getObjectField(data, 'usage');
  const rows = namespaceQuotaFields.map((name) => [
    name,
    data[name] === 0 ? 'unlimited' : formatValue(data[name]),
    ...(usage === undefined ? [] : [formatValue(usage[name.slice('max_'.length)])]),
  ]);
  return formatFittedTable(['Quota', 'Limit', ...(usage === undefined ? [] : ['Used'])], rows);
}

/** Builds the `lockstep namespace access` command. */
export function buildNamespaceAccessCommand(connect: SessionFactory): Command {
  return command('access', 'show or set the addresses and plugins that a namespace may use; needs the root namespace', [
    'lockstep namespace access shop allowed_addresses=10.2.0.0/16:5432,10.3.0.7',
    'lockstep namespace access denied_addresses=10.0.0.0/8',
    'lockstep namespace access shop --reset',
  ])
    .argument('[path]', 'a namespace below the current one; defaults to the current one, or in root to all')
    .argument('[key=value...]', `${namespaceAccessFields.join(', ')}: comma-separated lists`)
    .option('--reset', 'inherit the settings again')
    .action(async (first: string | undefined, rest: readonly string[], { reset }: LimitOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { path: given, pairs } = splitArguments(first, rest);
      const path = `${api.namespace}${given === undefined ? '' : parseDescendantPath(given)}`;
      const root = api.inNamespace('/');
      const entry = `sys/config/namespace-access/${path}`.replace(/\/$/, '');
      const fields = await parseKeyValues(pairs, terminal);
      await changeLimits(root, entry, { fields, known: namespaceAccessFields, isReset: reset === true });
      printResponse(terminal, await root.call('read', entry), { format, done: '' });
    });
}

interface LimitChange {
  readonly fields: JsonObject;
  readonly known: readonly string[];
  readonly isReset: boolean;
}

/** Writes or resets limits. Rejects unknown fields, because the server would ignore a misspelled limit. */
async function changeLimits(api: ApiClient, entry: string, { fields, known, isReset }: LimitChange): Promise<void> {
  const names = Object.keys(fields);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw createLocalError(`there is no field ${unknown}`, `There are: ${known.join(', ')}.`);
  if (isReset && names.length > 0) throw createLocalError('--reset cannot be combined with values');
  if (isReset) await api.call('delete', entry);
  else if (names.length > 0) await api.call('write', entry, fields);
}
