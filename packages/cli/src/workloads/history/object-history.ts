// Reads `sys/history`, and prints each version as a difference.
import { shell } from '@lockstep/contract/command-line';
import type { ObjectHistory } from '@lockstep/reports/history-reports';
import { isJsonObject, type JsonObject } from '@lockstep/contract/json';
import type { Command } from 'commander';
import { decodeReport } from '../../access/reports/read-report.ts';
import { formatCount, formatLines, formatTime } from '../../access/reports/report-text.ts';
import type { ApiClient } from '../../connection/api.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { formatFieldChange } from '../../config/cluster-file/change-text.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';

/** Builds `lockstep NOUN history`. `getPath` returns the API path of the object with a name. */
export function buildHistoryCommand(connect: SessionFactory, noun: string, getPath: (name: string) => string): Command {
  return command('history', `show who changed a ${noun}, and how, newest first`, [
    shell`lockstep ${noun} history shop-orders`,
  ])
    .argument('<name>')
    .action(async (name: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const history = await readHistory(api, getPath(name));
      terminal.print(format === 'json' ? formatJson(history) : formatHistory(history));
    });
}

export async function readHistory(api: ApiClient, path: string): Promise<ObjectHistory> {
  return decodeReport(await api.forLookup().call('read', 'sys/history', { path }));
}

function formatHistory({ versions, omitted }: ObjectHistory): string {
  const entries = versions.map(({ version, time, author, deleted, data }, at) => {
    const before = versions[at + 1];
    const action = deleted ? 'deleted' : (before?.deleted ?? omitted === 0) ? 'created' : 'changed';
    const entity = author.entity_id === '' ? '' : ` (entity ${author.entity_id})`;
    const title = `Version ${version}, ${action} ${formatTime(time)} UTC by ${author.name || author.actor || 'the server'}${entity}`;
    return formatLines([title]) + (data === null ? '' : formatDifference(before?.data ?? {}, data));
  });
  const note = `The last entry is shown in full. No longer kept: ${formatCount(omitted, 'earlier version')}.\n`;
  return [...entries, ...(omitted === 0 ? [] : [note])].join('\n');
}

/** Formats the fields that differ, with names such as `env.API`. Multiline text is compared by line. */
export function formatDifference(before: JsonObject, after: JsonObject): string {
  const old = new Map(listFields(before));
  const next = new Map(listFields(after));
  const changes = [...new Set([...next.keys(), ...old.keys()])].map((name) => {
    const now = old.get(name);
    const wanted = next.get(name);
    if (now === wanted) return '';
    if (wanted?.trimEnd().includes('\n') === true)
      return formatFieldChange(formatPrintable(name), { now: now ?? null, wanted });
    return formatLines([
      now === undefined ? '' : `  - ${name}: ${now}`,
      wanted === undefined ? '' : `  + ${name}: ${wanted}`,
    ]);
  });
  return changes.join('') || '    (no difference)\n';
}

function listFields(object: JsonObject, prefix = ''): readonly (readonly [string, string])[] {
  return Object.entries(object).flatMap(([name, value]) =>
    isJsonObject(value)
      ? listFields(value, `${prefix}${name}.`)
      : [[prefix + name, typeof value === 'string' ? value : JSON.stringify(value)] as const],
  );
}
