// Converts between API values and the text in a form, and builds the request that saves the form.
import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { asObject, asString, asStringArray, type JsonObject } from '../api/fields.ts';
import { type Field, formatLabel, type FormSchema } from './schema.ts';

/** The content of a control: text, or the elements of a list. `null` removes a stored secret. */
export type Input = string | readonly string[] | null;

/** The inputs that the user has touched, by field name. */
export type Draft = { readonly [name: string]: Input };

/** Returns the input that represents a stored value. A secret is never represented. */
export function toInput(field: Field, value: unknown): Input {
  if (field.type === 'list') return toListInput(field, value);
  if (field.isSensitive || value === undefined || value === null) return '';
  if (field.type === 'duration' && typeof value === 'number') return value === 0 ? '' : formatSeconds(value);
  if (field.type === 'object' && Array.isArray(value) && value.length > 0) return JSON.stringify(value, undefined, 2);
  if (!isJsonObject(value)) return Array.isArray(value) ? value.join(',') : asString(value);
  const entries = Object.entries(value);
  const fitsLines = entries.every(([key, item]) => /^[^\s={]+$/.test(key) && /^(\S(.*\S)?)?$/.test(asString(item)));
  if (entries.length > 0 && (field.type !== 'map' || !fitsLines)) return JSON.stringify(value, undefined, 2);
  return entries.map(([key, item]) => `${key}=${asString(item)}`).join('\n');
}

function toListInput({ isMultiline, choicesPath }: Field, value: unknown): Input {
  const items = typeof value === 'string' ? splitAtCommas(value) : asStringArray(value);
  return isMultiline || choicesPath !== '' || items.some((item) => /[,\n]/.test(item)) ? items : items.join(', ');
}

function splitAtCommas(text: string): readonly string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** Formats seconds in the syntax of the API, such as `1h30m`. */
export function formatSeconds(seconds: number): string {
  if (seconds <= 0) return `${seconds}s`;
  const parts = [`${Math.floor(seconds / 3600)}h`, `${Math.floor(seconds / 60) % 60}m`, `${seconds % 60}s`];
  return parts.filter((part) => !part.startsWith('0')).join('');
}

/**
 * Parses an input. An empty string or number means the default, and an empty duration zero.
 * Throws an error that names the field.
 */
function parseInput(field: Field, input: Input): unknown {
  if (input === null) return '';
  if (typeof input !== 'string') return input.filter((item) => item.trim() !== '');
  const text = input.trim();
  switch (field.type) {
    case 'string':
      if (field.isSensitive) return input;
      if (text === '') return field.initial ?? '';
      return field.isMultiline ? input : text;
    case 'boolean':
      return text === 'true';
    case 'duration':
      return text === '' ? 0 : text;
    case 'integer':
      if (!/^(-?\d+)?$/.test(text)) throw new Error(`${formatLabel(field.name)} must be a whole number`);
      return text === '' ? (field.initial ?? field.creationDefault ?? 0) : Number(text);
    case 'list':
      return splitAtCommas(text);
    case 'map':
      return text.startsWith('{') ? parseObject(field, text) : parseLines(field, text);
    case 'object':
      return text === '' ? {} : parseObject(field, text);
    default:
      return field.type satisfies never;
  }
}

function parseLines({ name }: Field, text: string): JsonObject {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return Object.fromEntries(
    lines.map((line) => {
      const at = line.indexOf('=');
      if (at < 1) throw new Error(`${formatLabel(name)} must have one key=value on each line`);
      return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
    }),
  );
}

function parseObject({ name }: Field, text: string): unknown {
  try {
    const value = parseExactJson(text);
    if (isJsonObject(value) || (Array.isArray(value) && value.length > 0 && value.every(isJsonObject))) return value;
  } catch {
    // The parser's message is dropped, because it quotes the input.
  }
  throw new Error(`${formatLabel(name)} must be a JSON object`);
}

/** Returns the input that a field has before the user touches it. `stored` is undefined for a new resource. */
export function getInitialInput(field: Field, stored: JsonObject | undefined): Input {
  return toInput(field, stored === undefined ? field.initial : stored[field.name]);
}

/** Returns a form's fields, without those that have no effect with the current input. */
export function listApplicableFields(
  { fields }: FormSchema,
  stored: JsonObject | undefined,
  draft: JsonObject,
): readonly Field[] {
  return fields.filter(({ onlyIf }) => {
    if (onlyIf === undefined) return true;
    const selected = asString(draft[onlyIf.field] ?? stored?.[onlyIf.field])
      .trim()
      .toLowerCase();
    return selected === '' || onlyIf.values.includes(selected);
  });
}

/**
 * Returns the values of the applicable fields whose input differs from the initial one. A secret is cleared
 * together with its indicator.
 *
 * @throws {Error} if an input is invalid, or is empty although its stored value cannot be removed.
 */
export function collectChanges(form: FormSchema, stored: JsonObject | undefined, draft: Draft): JsonObject {
  return Object.fromEntries(
    listApplicableFields(form, stored, draft).flatMap((field) => {
      if (isClearedWithIndicator(field, stored, draft)) return [[field.name, '']];
      const input = draft[field.name];
      const isSame = input === undefined || JSON.stringify(input) === JSON.stringify(getInitialInput(field, stored));
      if (isSame) return [];
      const value = parseInput(field, input);
      return [[field.name, value === '' && stored !== undefined ? resolveClearedText(field) : value]];
    }),
  );
}

/** Reports whether the user has cleared the field that a stored secret belongs to, such as an access key's ID. */
export function isClearedWithIndicator(field: Field, stored: JsonObject | undefined, draft: Draft): boolean {
  const indicator = draft[field.indicator];
  if (!field.isSensitive || typeof indicator !== 'string' || indicator.trim() !== '') return false;
  return Boolean(stored?.[field.indicator]) && !draft[field.name];
}

/** Returns the value that clears a stored string. Where the server would keep the string, that is its default. */
function resolveClearedText({ name, isKeptIfEmpty, creationDefault }: Field): unknown {
  if (isKeptIfEmpty !== true) return '';
  if (creationDefault !== undefined) return creationDefault;
  throw new Error(`Not saved: ${formatLabel(name)} cannot be empty. Enter a value.`);
}

/** Reports whether saving would erase a stored secret unless the user enters it again. */
export function needsSecretAgain({ update }: FormSchema, field: Field, stored: JsonObject | undefined): boolean {
  if (update !== 'replace' || !field.isSensitive || stored === undefined) return false;
  return stored[field.indicator] !== false && stored[field.indicator] !== '';
}

/**
 * Builds the body that applies `changes` to an existing resource and leaves its other fields as they are.
 *
 * @throws {Error} if the write would erase a secret that the user has neither entered nor removed.
 */
export function buildEditBody(form: FormSchema, stored: JsonObject, changes: JsonObject): JsonObject {
  if (form.update === 'merge') {
    // The server may reset the fields that depend on a selection, as when a SPIFFE profile or trust domain changes.
    const fields = listApplicableFields(form, stored, changes).filter(
      ({ isRequired, onlyIf }) => isRequired || onlyIf !== undefined,
    );
    return { ...pickReadableValues({ ...form, fields }, stored), ...changes };
  }
  const lost = form.fields.find((field) => needsSecretAgain(form, field, stored) && !(field.name in changes));
  if (lost !== undefined)
    throw new Error(`Saving replaces the whole configuration. Enter ${formatLabel(lost.name)} again, or remove it.`);
  return { ...pickReadableValues(form, stored), ...changes };
}

/** Returns the stored values of a form's fields, without secrets. */
export function pickReadableValues({ fields }: FormSchema, stored: JsonObject): JsonObject {
  const readable = fields.filter(({ name, isSensitive }) => !isSensitive && (stored[name] ?? undefined) !== undefined);
  return Object.fromEntries(readable.map(({ name }) => [name, stored[name]]));
}

export function isEmptyValue(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return typeof value === 'object' ? Object.keys(asObject(value)).length === 0 : !value;
}
