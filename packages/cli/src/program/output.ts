import type { Json, JsonObject } from '@lockstep/client/client';
import { parsePendingMfaLogin } from '@lockstep/client/login-mfa';
import { replaceControlCharacters } from '@lockstep/reports/control-characters';
import type { NodeResponse } from '../connection/node-response.ts';
import { formatDuration } from '../config/cluster-file/duration.ts';
import { createLocalError } from './failure.ts';
import type { Terminal } from './terminal.ts';
import { formatCell } from './terminal-width.ts';

export { replaceControlCharacters };

/** What a command prints. For YAML, it prints JSON, which `program.ts` converts. */
export type OutputFormat = 'table' | 'json';

export type TableRow = readonly [string, Json | undefined];

/** Formats a two-column key/value table, as Vault's CLI does. */
export function formatTable(rows: readonly TableRow[], heading: readonly [string, string] = ['Key', 'Value']): string {
  const width = Math.max(heading[0].length, ...rows.map(([key]) => formatCell(key).length)) + 4;
  const line = (key: string, value: string): string => `${key.padEnd(width)}${value}`.trimEnd();
  const lines = [heading, [dashes(heading[0]), dashes(heading[1])] as const, ...rows].map(([key, value]) =>
    line(formatCell(key), formatValueCell(formatValue(value))),
  );
  return `${lines.join('\n')}\n`;
}

/** Users copy certificates and keys from a table. No line of PEM can pass for a row. */
function formatValueCell(text: string): string {
  const trimmed = text.replace(/\r?\n$/, '');
  const outsidePem = trimmed.replaceAll(/-----BEGIN [A-Z\d ]+-----\r?\n[A-Za-z\d+/=\r\n]+-----END [A-Z\d ]+-----/g, '');
  const isPem = outsidePem !== trimmed && /^\[?[ \r\n]*\]?$/.test(outsidePem);
  return isPem ? trimmed : formatCell(trimmed);
}

/** Formats a list as one column under a heading. */
export function formatColumn(heading: string, values: readonly string[]): string {
  return `${[heading, dashes(heading), ...values.map(formatCell)].join('\n')}\n`;
}

export function formatJson(value: Json | undefined): string {
  return `${JSON.stringify(value ?? null, null, 2)}\n`;
}

function dashes(heading: string): string {
  return heading.replace(/\S/g, '-');
}

/** Formats a JSON value for a table cell. Null and undefined become `n/a`. */
export function formatValue(value: Json | undefined): string {
  if (value === undefined || value === null) return 'n/a';
  if (typeof value === 'string') return value;
  if (Array.isArray(value))
    return value.every((item) => typeof item === 'string') ? `[${value.join(' ')}]` : JSON.stringify(value);
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** Like `formatValue`, for text from clients or external systems, which may have line breaks or escape sequences. */
export function formatPrintable(value: Json | undefined): string {
  return formatValue(value)
    .replaceAll(/\s+/g, (space) => (space.includes('\n') ? ' ' : space))
    .replaceAll(/[\p{Cc}\p{Cf}]/gu, '?');
}

export function toSortedRows(data: JsonObject): readonly TableRow[] {
  return Object.keys(data)
    .toSorted()
    .map((key) => [key, data[key]] as const);
}

export interface PrintOptions {
  readonly format: OutputFormat;
  readonly field?: string | undefined;
  /** Message to print if the response is empty. */
  readonly done: string;
}

/** Prints a response as a single field, raw text, JSON, or a table preceded by any warnings. */
export function printResponse(terminal: Terminal, input: NodeResponse, { format, field, done }: PrintOptions): void {
  const response = input.wrapInfo === undefined ? input : { ...input, data: wrapFields(input.wrapInfo) };
  if (field !== undefined || format !== 'json')
    for (const warning of response.warnings) terminal.printError(`WARNING! ${warning}\n`);
  if (field !== undefined) {
    printField(terminal, listFields(response), field);
    return;
  }
  if (response.raw !== undefined) {
    if (response.raw.includes('\uFFFD'))
      throw createLocalError(
        'the response is not UTF-8 text',
        'Read its PEM form, such as pki/ca/pem, or download it with the command that --output-curl-string prints.',
      );
    terminal.print(response.raw.endsWith('\n') ? response.raw : `${response.raw}\n`);
    return;
  }
  if (format === 'json') {
    terminal.print(formatJson(response.body ?? {}));
    return;
  }
  if (response.auth !== undefined) terminal.print(formatTable(Object.entries(tokenFields(response.auth))));
  else if (response.wrapInfo !== undefined) terminal.print(formatTable(Object.entries(response.data ?? {})));
  else if (response.data !== undefined)
    terminal.print(formatTable([...leaseRows(response.body), ...toSortedRows(response.data)]));
  else if (done !== '') terminal.print(`${done}\n`);
}

/** Returns what `--field` can select. As in Vault, durations are in seconds here. */
function listFields({ auth, data, body, wrapInfo }: NodeResponse): JsonObject | undefined {
  if (auth !== undefined) return { ...tokenFields(auth), token_duration: auth['lease_duration'] };
  if (wrapInfo !== undefined)
    return { ...data, wrapping_token_ttl: wrapInfo['ttl'], wrapped_accessor: wrapInfo['wrapped_accessor'] };
  const lease = leaseRows(body);
  return lease.length === 0
    ? data
    : { ...Object.fromEntries(lease), lease_duration: body?.['lease_duration'], ...data };
}

/** Returns the lease id, duration and renewability rows, if the response has a lease. */
function leaseRows(body: JsonObject = {}): readonly TableRow[] {
  const id = body['lease_id'];
  if (typeof id !== 'string' || id === '') return [];
  return [
    ['lease_id', id],
    ['lease_duration', formatDuration(body['lease_duration'])],
    ['lease_renewable', body['renewable']],
  ];
}

/**
 * Prints one field with {@link printValue}. `data` selects all fields, unless one has that name.
 * Throws if the field is missing.
 */
export function printField(terminal: Terminal, data: JsonObject | undefined, field: string): void {
  const value = new Map(Object.entries({ data, ...data })).get(field);
  if (value === undefined)
    throw createLocalError(
      `the response has no field "${field}"`,
      data === undefined ? undefined : `It has: ${Object.keys(data).toSorted().map(formatCell).join(', ')}.`,
    );
  printValue(terminal, typeof value === 'string' ? value : JSON.stringify(value));
}

/**
 * Prints a value unchanged. On a terminal, a newline separates it from the next prompt, as in Vault.
 */
export function printValue(terminal: Terminal, value: string): void {
  const print = terminal.printUnchanged ?? terminal.print;
  print(terminal.isStdoutTty === true ? `${value}\n` : value);
}

/** Prints the keys of a list response, or an empty list. */
export function printKeys(terminal: Terminal, response: NodeResponse | undefined, format: OutputFormat): void {
  if (response?.wrapInfo !== undefined) return printResponse(terminal, response, { format, done: '' });
  // The list has no place for the warning that it is truncated, not even in JSON.
  for (const warning of response?.warnings ?? []) terminal.printError(`WARNING! ${warning}\n`);
  const keys = response?.data?.['keys'];
  const names = Array.isArray(keys) ? keys.map(String) : [];
  terminal.print(format === 'json' ? formatJson(names) : formatColumn('Keys', names));
}

/** Maps `wrap_info` to the field names that Vault's CLI prints. */
function wrapFields(info: JsonObject): JsonObject {
  return {
    wrapping_token: info['token'],
    wrapping_accessor: info['accessor'],
    wrapping_token_ttl: formatDuration(info['ttl']),
    wrapping_token_creation_time: info['creation_time'],
    wrapping_token_creation_path: info['creation_path'],
  };
}

/** Maps `auth` to the field names that Vault's CLI prints. */
function tokenFields(auth: JsonObject): JsonObject {
  const pending = parsePendingMfaLogin(auth);
  if (pending !== undefined) {
    const constraints = pending.constraints.map((challenges) => [
      `mfa_constraint_${challenges[0]?.enforcement ?? ''}`,
      challenges.map(({ methodId }) => methodId),
    ]);
    return { mfa_request_id: pending.requestId, ...Object.fromEntries(constraints) };
  }
  return {
    token: auth['client_token'],
    token_accessor: auth['accessor'],
    token_duration: auth['lease_duration'] === 0 ? '∞' : formatDuration(auth['lease_duration']),
    token_renewable: auth['renewable'],
    token_policies: auth['token_policies'],
    identity_policies: auth['identity_policies'] ?? [],
    policies: auth['policies'],
    ...Object.fromEntries(Object.entries(auth['metadata'] ?? {}).map(([key, value]) => [`token_meta_${key}`, value])),
  };
}
