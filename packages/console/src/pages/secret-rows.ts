// Converts between a secret and the rows of its editor. A row that the user has not changed keeps its exact text.
import { parseExactJson } from '@lockstep/contract/json';
import { isReference } from '@lockstep/service/editable-secret';
import type { JsonObject } from '../api/fields.ts';
import { formatValue } from '../api/kv.ts';

export interface Row {
  readonly id: number;
  readonly key: string;
  /** Lines end with LF, as in a `textarea`. */
  readonly text: string;
  /** A value that is not a string is edited as JSON, to preserve its type. A reference is edited as its template. */
  readonly kind: 'text' | 'json' | 'reference';
  /** The field from which the row was made. */
  readonly original: { readonly key: string; readonly text: string };
  /** See {@link hasTypedLineBreak}. */
  readonly keepsLineBreak: boolean;
}

export function secretToRows(value: JsonObject): readonly Row[] {
  const rows = Object.entries(value).map(([key, item], id) =>
    isReference(item)
      ? createRow(id, key, item.$reference, 'reference')
      : createRow(id, key, formatValue(item), typeof item === 'string' ? 'text' : 'json'),
  );
  return rows.length > 0 ? rows : [createEmptyRow([])];
}

/** Formats rows as the JSON editor does. Rows that are no valid secret become pairs of a name and a text. */
export function formatRows(rows: readonly Row[]): string {
  try {
    return JSON.stringify(rowsToSecret(rows), undefined, 2);
  } catch {
    return JSON.stringify(
      rows.map(({ key, text }) => [key, text]),
      undefined,
      2,
    );
  }
}

export function createEmptyRow(rows: readonly Row[]): Row {
  return createRow(Math.max(0, ...rows.map((row) => row.id)) + 1, '', '', 'text');
}

function createRow(id: number, key: string, text: string, kind: Row['kind']): Row {
  return { id, key, text: toLf(text), kind, original: { key, text }, keepsLineBreak: /[\r\n]$/.test(text) };
}

export function rowsToSecret(rows: readonly Row[]): JsonObject {
  const fields = new Map<string, unknown>();
  for (const row of rows) {
    const key = row.key === row.original.key ? row.key : row.key.trim();
    if (key === '' && getText(row) === '') continue;
    if (key === '') throw new Error('a field has a value and no name');
    if (fields.has(key)) throw new Error(`duplicate field "${key}"`);
    fields.set(key, parseRow(row));
  }
  return Object.fromEntries(fields);
}

/** Reports whether an edited value is one line and a line break, as after Enter. By default, that is not stored. */
export function hasTypedLineBreak(row: Row): boolean {
  return row.kind !== 'json' && isEdited(row) && /^[^\n]*\n+$/.test(row.text);
}

/** Returns a sentence for each invisible part of what the row stores. */
export function describeWhitespace(row: Row): readonly string[] {
  const text = row.kind === 'json' ? '' : getText(row);
  const nameSpace = (character: string): string => (/[\r\n]/.test(character) ? 'a line break' : 'a space');
  const first = text.at(0) ?? '';
  const last = text.at(-1) ?? '';
  return [
    row.key === row.original.key && row.key !== row.key.trim() && 'The name starts or ends with a space.',
    /\s/.test(first) && `The value starts with ${nameSpace(first)}.`,
    /\s/.test(last) && `The value ends with ${nameSpace(last)}.`,
    text.includes('\r\n') && 'Its lines end with CRLF.',
    row.original.text.includes('\r') && text.includes('\n') && !text.includes('\r') && 'All lines will end with LF.',
  ].filter((note) => note !== false);
}

const toLf = (text: string): string => text.replace(/\r\n?/g, '\n');
const isEdited = ({ text, original }: Row): boolean => text !== toLf(original.text);

function getText(row: Row): string {
  const { original } = row;
  if (!isEdited(row)) return original.text;
  const text = hasTypedLineBreak(row) && !row.keepsLineBreak ? row.text.slice(0, row.text.indexOf('\n')) : row.text;
  const usesCrlf = original.text.includes('\r\n') && !/[\r\n]/.test(original.text.replaceAll('\r\n', ''));
  return usesCrlf ? text.replaceAll('\n', '\r\n') : text;
}

function parseRow(row: Row): unknown {
  const text = getText(row);
  if (row.kind === 'json') return parseJson(text, `"${row.key}" must be valid JSON because it is not a string field`);
  return row.kind === 'reference' ? { $reference: text } : text;
}

/** Replaces the parser's error message, which would quote a value. */
export function parseJson(text: string, problem: string): unknown {
  try {
    return parseExactJson(text);
  } catch {
    throw new Error(problem);
  }
}
