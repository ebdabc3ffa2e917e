import { createHash, randomUUID } from 'node:crypto';
import { templateRandomMax, templateTextMax } from '../limits.ts';
import { parseTemplate, type Pipeline, refuse, type Stage, type Term } from './template.ts';

/** The field values, randomness and time available to a template. */
export interface TemplateWorld {
  readonly fields: { readonly [name: string]: string };
  /** Generates a random alphanumeric string. */
  readonly draw: (length: number) => string;
  readonly nowMs: number;
}

/** Renders a username template with Vault's template functions. */
export function renderTemplate(text: string, world: TemplateWorld): string {
  return parseTemplate(text)
    .map((part) => (typeof part === 'string' ? part : String(pipelineValue(part, world))))
    .join('');
}

type Value = string | number;

function pipelineValue(pipeline: Pipeline, world: TemplateWorld): Value {
  let piped: readonly Value[] = [];
  for (const stage of pipeline) piped = [stageValue(stage, piped, world)];
  return piped[0] ?? '';
}

function stageValue([first, ...others]: Stage, piped: readonly Value[], world: TemplateWorld): Value {
  if (first === undefined) return refuse('');
  const values = [...others.map((term) => termValue(term, world)), ...piped];
  if (first.kind === 'function') return call(first.name, values, world);
  if (values.length > 0) return refuse('only a function takes arguments');
  return termValue(first, world);
}

function termValue(term: Term, world: TemplateWorld): Value {
  switch (term.kind) {
    case 'text':
      return term.text;
    case 'number':
      return term.number;
    case 'field':
      return (
        (Object.hasOwn(world.fields, term.name) ? world.fields[term.name] : undefined) ??
        refuse(`there is no field .${term.name}`)
      );
    case 'function':
      return call(term.name, [], world);
    case 'pipeline':
      return pipelineValue(term.pipeline, world);
    default:
      return term satisfies never;
  }
}

type TemplateFunction = (values: readonly Value[], world: TemplateWorld) => Value;

/** Template functions with their argument counts. Undefined means variadic. */
const functions: { readonly [name: string]: readonly [count: number | undefined, TemplateFunction] } = {
  random: [1, ([length], { draw }) => draw(lengthOf(length, templateRandomMax))],
  truncate: [2, ([length, text]) => String(text).slice(0, lengthOf(length))],
  truncate_sha256: [2, ([length, text]) => truncatedWithHash(String(text), lengthOf(length))],
  uppercase: [1, ([text]) => String(text).toUpperCase()],
  lowercase: [1, ([text]) => String(text).toLowerCase()],
  replace: [3, ([from, to, text]) => String(text).replaceAll(String(from), () => String(to))],
  sha256: [1, ([text]) => sha256(String(text))],
  base64: [1, ([text]) => Buffer.from(String(text)).toString('base64')],
  unix_time: [0, (_, { nowMs }) => String(Math.floor(nowMs / 1_000))],
  unix_time_millis: [0, (_, { nowMs }) => String(nowMs)],
  timestamp: [1, ([layout], { nowMs }) => goTime(String(layout), new Date(nowMs))],
  uuid: [0, () => randomUUID()],
  printf: [undefined, ([format, ...values]) => formatted(String(format), values)],
};

function call(name: string, values: readonly Value[], world: TemplateWorld): Value {
  const known = Object.hasOwn(functions, name) ? functions[name] : undefined;
  if (known === undefined) return refuse(`function "${name}" not defined`);
  const [count, run] = known;
  if (count === undefined ? values.length === 0 : values.length !== count)
    return refuse(`${name} takes ${count ?? 'at least 1'} arguments, and got ${values.length}`);
  const value = run(values, world);
  if (String(value).length > templateTextMax) return refuse(`${name} produced more than ${templateTextMax} characters`);
  return value;
}

function lengthOf(value: Value | undefined, max = Number.MAX_SAFE_INTEGER): number {
  if (typeof value !== 'number' || value < 1 || value > max) return refuse(`"${value}" is not a valid length`);
  return value;
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/** Truncates text to `length`, ending in eight hex digits of the removed part's hash to keep results distinct. */
function truncatedWithHash(text: string, length: number): string {
  if (length < 9) return refuse('truncate_sha256 needs a length of 9 or more');
  if (text.length <= length) return text;
  const kept = text.slice(0, length - 8);
  return kept + sha256(text.slice(length - 8)).slice(0, 8);
}

function formatted(format: string, values: readonly Value[]): string {
  let next = 0;
  const text = format.replace(/%([sdvq%])/g, (_, verb: string) => {
    if (verb === '%') return '%';
    const value = values[next++];
    if (value === undefined) return refuse('printf has fewer values than its format');
    return verb === 'q' ? JSON.stringify(String(value)) : String(value);
  });
  return next === values.length ? text : refuse('printf has more values than its format');
}

/** Formats a date in UTC using a Go layout, whose reference time is Monday, 2 January 2006, 15:04:05. */
function goTime(layout: string, at: Date): string {
  const two = (value: number): string => String(value).padStart(2, '0');
  const [weekday, month] = [
    at.toLocaleString('en-US', { weekday: 'long', timeZone: 'UTC' }),
    at.toLocaleString('en-US', { month: 'long', timeZone: 'UTC' }),
  ] as const;
  const parts: { readonly [part: string]: string } = {
    '2006': String(at.getUTCFullYear()),
    January: month,
    Jan: month.slice(0, 3),
    Monday: weekday,
    Mon: weekday.slice(0, 3),
    '01': two(at.getUTCMonth() + 1),
    '02': two(at.getUTCDate()),
    '15': two(at.getUTCHours()),
    '03': two(at.getUTCHours() % 12 || 12),
    '04': two(at.getUTCMinutes()),
    '05': two(at.getUTCSeconds()),
    '06': two(at.getUTCFullYear() % 100),
    PM: at.getUTCHours() < 12 ? 'AM' : 'PM',
    'Z07:00': 'Z',
    '-0700': '+0000',
    MST: 'UTC',
  };
  return layout.replace(/2006|January|Jan|Monday|Mon|Z07:00|-0700|MST|PM|0[1-6]|15/g, (part) => parts[part] ?? part);
}
