import { LockstepError } from '@lockstep/contract/errors';

/** Maximum output length of each template function, because chained functions can grow a string exponentially. */
const templateOutputLengthMax = 1024;

/**
 * A template value. As in Go, a string is a byte sequence, with one byte per character. A map holds the template's
 * fields.
 */
export type Value = string | number | boolean | ReadonlyMap<string, string>;

/** Encodes text as UTF-8, with one character for each byte. */
export function toByteString(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export function fromByteString(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}

/** Formats a value like Go's `%v`. */
export function formatValue(value: Value): string {
  return typeof value === 'object' ? `{${[...value.values()].join(' ')}}` : String(value);
}

export function requireString(value: Value | undefined): string {
  return typeof value === 'string'
    ? value
    : throwTemplateError(`expected a string, and got ${formatValue(value ?? 'nothing')}`);
}

/** Throws if `length` exceeds the output limit. `producer` names the function or construct in the error. */
export function checkOutputLength(producer: string, length: number): void {
  if (length > templateOutputLengthMax)
    throwTemplateError(`${producer} produced more than ${templateOutputLengthMax} characters`);
}

export function throwTemplateError(reason: string): never {
  throw new LockstepError('invalid-input', `unable to parse template: ${reason}`);
}
