// Compares two versions of secrets for `kv diff`: by their values, or by the names of their fields if the client may
// see only those.
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { classifyFieldChange, listChangedFields } from '@lockstep/service/field-changes';
import type { ApiClient } from '../../connection/api.ts';
import { CliEmptyResultError, CliError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { type KvLocation, requireKvV2 } from './kv-path.ts';
import { readSecretVersion, type SecretVersion } from './kv-versions.ts';

export interface ComparisonOptions {
  readonly showValues?: boolean;
}

/** One of the two compared versions. */
export interface Side {
  readonly path: string;
  readonly version: number;
  readonly fields: JsonObject;
  /** False if `fields` has only names. */
  readonly hasValues: boolean;
}

/**
 * Reads a version, or else the names of its fields. Returns undefined if it does not exist.
 *
 * @throws {CliError} The denial of the read, if the names are denied too or the client asks for values.
 */
export async function readSide(
  api: ApiClient,
  location: KvLocation,
  { version, showValues }: ComparisonOptions & { readonly version?: number | undefined },
): Promise<(Omit<Side, 'fields'> & SecretVersion) | undefined> {
  if (version !== undefined) requireKvV2(location);
  const path = location.path('');
  try {
    const found = await readSecretVersion(api, location, version);
    return found && { ...found, path, hasValues: true };
  } catch (error) {
    if (!isDenial(error) || !location.hasVersions || showValues === true) throw error;
    try {
      const query = version ? { depth: 1, version } : { depth: 1 };
      const { data = {} } = await api.forLookup().call('read', location.path('subkeys'), query);
      const found = Number(getObjectField(data, 'metadata')?.['version']);
      return { path, version: found, fields: getObjectField(data, 'subkeys'), hasValues: false };
    } catch (cause) {
      if (cause instanceof CliEmptyResultError) return undefined;
      throw isDenial(cause) ? error : cause;
    }
  }
}

export function isDenial(error: unknown): boolean {
  return error instanceof CliError && error.status === 403;
}

/** Returns the comparison for JSON output. */
export function describeComparison(before: Side, after: Side, { showValues }: ComparisonOptions): JsonObject {
  const differences = listDifferences(before, after).map((field) => ({
    field,
    change: classifyFieldChange(before.fields, after.fields, field),
    ...(showValues === true && { from: getValue(before, field), to: getValue(after, field) }),
  }));
  const identify = ({ path, version }: Side): JsonObject => ({ path, version: version || null });
  const compared = before.hasValues && after.hasValues ? 'values' : 'names';
  return { from: identify(before), to: identify(after), compared, differences };
}

export function formatComparison(before: Side, after: Side, { showValues }: ComparisonOptions): string {
  const isOneSecret = before.path === after.path;
  const getLabel = ({ path, version }: Side): string => (isOneSecret ? `version ${version}` : formatPrintable(path));
  const hidden = [before, after].filter(({ hasValues }) => !hasValues).map(getLabel);
  const restriction = `Only the names were compared, because you may not read the values of ${hidden.join(' and ')}.`;
  const fields = listDifferences(before, after);
  if (fields.length === 0)
    return hidden.length === 0
      ? `No field differs between ${getLabel(before)} and ${getLabel(after)}.\n`
      : `${getLabel(before)} and ${getLabel(after)} have the same fields. ${restriction}\n`;

  const wording = isOneSecret
    ? { added: 'added', removed: 'removed', changed: 'changed', same: '' }
    : { added: `only in ${getLabel(after)}`, removed: `only in ${getLabel(before)}`, changed: 'differs', same: '' };
  const shown = showValues === true ? [before, after] : [];
  const rows = fields.map((field) => [
    formatPrintable(field),
    wording[classifyFieldChange(before.fields, after.fields, field)],
    // JSON's quotes and escapes reveal a difference in spaces, line ends or type.
    ...shown.map((side) => formatPrintable(JSON.stringify(getValue(side, field)) ?? '')),
  ]);
  const table = formatFittedTable(['Field', 'Change', ...shown.map(getLabel)], rows);
  const otherCount = Object.keys({ ...before.fields, ...after.fields }).length - fields.length;
  const advice = showValues === true ? '' : ' To see the values, add --show-values.';
  const summary =
    hidden.length === 0 ? `Equal fields: ${otherCount}.${advice}` : `Fields in both: ${otherCount}. ${restriction}`;
  return `From ${getLabel(before)} to ${getLabel(after)}:\n\n${table}\n${summary}\n`;
}

function listDifferences(before: Side, after: Side): readonly string[] {
  if (before.hasValues && after.hasValues) return listChangedFields(before.fields, after.fields).toSorted();
  return Object.keys({ ...before.fields, ...after.fields })
    .filter((field) => Object.hasOwn(before.fields, field) !== Object.hasOwn(after.fields, field))
    .toSorted();
}

function getValue({ fields }: Side, field: string): JsonObject[string] {
  return Object.hasOwn(fields, field) ? fields[field] : undefined;
}
