import { createHash, randomUUID } from 'node:crypto';
import { templateRandomLengthMax, templateOutputLengthMax } from '../limits.ts';
import {
  parseTemplate,
  type TemplatePipeline,
  throwTemplateError,
  type PipelineStage,
  type TemplateTerm,
} from './template.ts';

/** The field values, randomness and time available to a template. */
export interface TemplateContext {
  readonly fields: { readonly [name: string]: string };
  /** Generates a random alphanumeric string. */
  readonly randomString: (length: number) => string;
  readonly nowMs: number;
}

/** Renders a username template with Vault's template functions. */
export function renderTemplate(text: string, context: TemplateContext): string {
  return parseTemplate(text)
    .map((part) => (typeof part === 'string' ? part : String(evaluatePipeline(part, context))))
    .join('');
}

type Value = string | number;

function evaluatePipeline(pipeline: TemplatePipeline, context: TemplateContext): Value {
  let piped: readonly Value[] = [];
  for (const stage of pipeline) piped = [evaluateStage(stage, piped, context)];
  return piped[0] ?? '';
}

function evaluateStage([first, ...others]: PipelineStage, piped: readonly Value[], context: TemplateContext): Value {
  if (first === undefined) return throwTemplateError('');
  const values = [...others.map((term) => evaluateTerm(term, context)), ...piped];
  if (first.kind === 'function') return callFunction(first.name, values, context);
  if (values.length > 0) return throwTemplateError('only a function takes arguments');
  return evaluateTerm(first, context);
}

function evaluateTerm(term: TemplateTerm, context: TemplateContext): Value {
  switch (term.kind) {
    case 'text':
      return term.text;
    case 'number':
      return term.number;
    case 'field':
      return (
        (Object.hasOwn(context.fields, term.name) ? context.fields[term.name] : undefined) ??
        throwTemplateError(`there is no field .${term.name}`)
      );
    case 'function':
      return callFunction(term.name, [], context);
    case 'pipeline':
      return evaluatePipeline(term.pipeline, context);
    default:
      return term satisfies never;
  }
}

type TemplateFunction = (values: readonly Value[], context: TemplateContext) => Value;

/** Template functions with their argument counts. Undefined means variadic. */
const functions: { readonly [name: string]: readonly [count: number | undefined, TemplateFunction] } = {
  random: [1, ([length], { randomString }) => randomString(parseLength(length, templateRandomLengthMax))],
  truncate: [2, ([length, text]) => String(text).slice(0, parseLength(length))],
  truncate_sha256: [2, ([length, text]) => truncateWithHash(String(text), parseLength(length))],
  uppercase: [1, ([text]) => String(text).toUpperCase()],
  lowercase: [1, ([text]) => String(text).toLowerCase()],
  replace: [3, ([from, to, text]) => String(text).replaceAll(String(from), () => String(to))],
  sha256: [1, ([text]) => sha256(String(text))],
  base64: [1, ([text]) => Buffer.from(String(text)).toString('base64')],
  unix_time: [0, (_, { nowMs }) => String(Math.floor(nowMs / 1_000))],
  unix_time_millis: [0, (_, { nowMs }) => String(nowMs)],
  timestamp: [1, ([layout], { nowMs }) => formatGoTime(String(layout), new Date(nowMs))],
  uuid: [0, () => randomUUID()],
  printf: [undefined, ([format, ...values]) => formatPrintf(String(format), values)],
};

function callFunction(name: string, values: readonly Value[], context: TemplateContext): Value {
  const definition = Object.hasOwn(functions, name) ? functions[name] : undefined;
  if (definition === undefined) return throwTemplateError(`function "${name}" not defined`);
  const [count, run] = definition;
  if (count === undefined ? values.length === 0 : values.length !== count)
    return throwTemplateError(`${name} takes ${count ?? 'at least 1'} arguments, and got ${values.length}`);
  const value = run(values, context);
  if (String(value).length > templateOutputLengthMax)
    return throwTemplateError(`${name} produced more than ${templateOutputLengthMax} characters`);
  return value;
}

function parseLength(value: Value | undefined, max = Number.MAX_SAFE_INTEGER): number {
  if (typeof value !== 'number' || value < 1 || value > max)
    return throwTemplateError(`"${value}" is not a valid length`);
  return value;
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/**
 * Truncates text to `length`. The last eight characters of the result are a hash of the removed text, to keep different
 * inputs distinct.
 */
function truncateWithHash(text: string, length: number): string {
  if (length < 9) return throwTemplateError('truncate_sha256 needs a length of 9 or more');
  if (text.length <= length) return text;
  const prefix = text.slice(0, length - 8);
  return prefix + sha256(text.slice(length - 8)).slice(0, 8);
}

function formatPrintf(format: string, values: readonly Value[]): string {
  let next = 0;
  const text = format.replace(/%([sdvq%])/g, (_, verb: string) => {
    if (verb === '%') return '%';
    const value = values[next++];
    if (value === undefined) return throwTemplateError('printf has fewer values than its format');
    return verb === 'q' ? JSON.stringify(String(value)) : String(value);
  });
  return next === values.length ? text : throwTemplateError('printf has more values than its format');
}

/** Formats a date in UTC using a Go layout, whose reference time is Monday, 2 January 2006, 15:04:05. */
function formatGoTime(layout: string, date: Date): string {
  const padTwo = (value: number): string => String(value).padStart(2, '0');
  const [weekday, month] = [
    date.toLocaleString('en-US', { weekday: 'long', timeZone: 'UTC' }),
    date.toLocaleString('en-US', { month: 'long', timeZone: 'UTC' }),
  ] as const;
  const parts: { readonly [part: string]: string } = {
    '2006': String(date.getUTCFullYear()),
    January: month,
    Jan: month.slice(0, 3),
    Monday: weekday,
    Mon: weekday.slice(0, 3),
    '01': padTwo(date.getUTCMonth() + 1),
    '02': padTwo(date.getUTCDate()),
    '15': padTwo(date.getUTCHours()),
    '03': padTwo(date.getUTCHours() % 12 || 12),
    '04': padTwo(date.getUTCMinutes()),
    '05': padTwo(date.getUTCSeconds()),
    '06': padTwo(date.getUTCFullYear() % 100),
    PM: date.getUTCHours() < 12 ? 'AM' : 'PM',
    'Z07:00': 'Z',
    '-0700': '+0000',
    MST: 'UTC',
  };
  return layout.replace(/2006|January|Jan|Monday|Mon|Z07:00|-0700|MST|PM|0[1-6]|15/g, (part) => parts[part] ?? part);
}
