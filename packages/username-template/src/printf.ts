import {
  checkOutputLength,
  formatValue,
  fromByteString,
  throwTemplateError,
  toByteString,
  type Value,
} from './values.ts';

/**
 * Formats strings, integers and booleans like Go's `fmt.Sprintf`. Throws `invalid-input` where Go would put an error
 * such as `%!s(MISSING)` into the username.
 */
export function formatPrintf(format: string, values: readonly Value[]): string {
  let next = 0;
  let isIndexed = false;
  const takeValue = (): Value => values[next++] ?? throwTemplateError('printf has fewer values than its format');
  const readSize = (text: string): number => {
    const size = text === '*' ? takeValue() : Number(text);
    if (typeof size !== 'number' || size < 0) throwTemplateError('printf has an invalid width or precision');
    checkOutputLength('printf', size);
    return size;
  };
  const directive = /%([-+# 0]*)(\*|\d*)(?:\.(\*|\d*))?(?:\[(\d+)\])?(.?)/gs;
  const text = format.replace(directive, (_, ...groups: readonly (string | undefined)[]) => {
    const [flags = '', width = '', precision, index, verb = ''] = groups;
    if (verb === '%') return '%';
    const sizes = { width: readSize(width), precision: precision === undefined ? undefined : readSize(precision) };
    if (index !== undefined) {
      next = Number(index) - 1;
      isIndexed = true;
    }
    return formatDirective(takeValue(), { flags, verb, ...sizes });
  });
  return isIndexed || next === values.length ? text : throwTemplateError('printf has more values than its format');
}

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly verb: string;
}

function formatDirective(value: Value, directive: Directive): string {
  const { flags, width, verb } = directive;
  let text: string | undefined;
  if (typeof value === 'string') text = formatString(value, directive);
  else if (typeof value === 'number') text = formatInteger(value, directive);
  else if (verb === 'v' || verb === 't') text = formatValue(value);
  if (text === undefined) throwTemplateError(`printf cannot format a ${typeof value} with %${flags}${verb}`);
  if (verb === 'X') text = text.toUpperCase();
  const padding = Math.max(0, width - Array.from(fromByteString(text)).length);
  if (flags.includes('-')) return text + ' '.repeat(padding);
  return (flags.includes('0') && typeof value !== 'number' ? '0' : ' ').repeat(padding) + text;
}

function formatString(value: string, { flags, precision, verb }: Directive): string | undefined {
  if (/[# ]/.test(flags) && verb !== 's') return undefined;
  if (verb === 'x' || verb === 'X') return Buffer.from(value.slice(0, precision), 'latin1').toString('hex');
  const text =
    precision === undefined
      ? value
      : toByteString(
          Array.from(fromByteString(value.slice(0, precision * 4)))
            .slice(0, precision)
            .join(''),
        );
  if (verb === 'q') return JSON.stringify(text);
  return verb === 's' || verb === 'v' ? text : undefined;
}

const bases: { readonly [verb: string]: readonly [radix: number, prefix: string] } = {
  v: [10, ''],
  d: [10, ''],
  x: [16, '0x'],
  X: [16, '0x'],
  o: [8, '0'],
  b: [2, '0b'],
};

function formatInteger(value: number, { flags, width, precision, verb }: Directive): string | undefined {
  if (verb === 'c' && value >= 0 && value <= 0x10_ff_ff) return toByteString(String.fromCodePoint(value));
  const [radix, prefix] = bases[verb] ?? [];
  if (radix === undefined) return undefined;
  const sign = value < 0 ? '-' : (['+', ' '].find((flag) => flags.includes(flag)) ?? '');
  const digitsMin = precision ?? (flags.includes('0') && !flags.includes('-') ? width - sign.length : 0);
  return `${sign}${flags.includes('#') ? prefix : ''}${Math.abs(value).toString(radix).padStart(digitsMin, '0')}`;
}
