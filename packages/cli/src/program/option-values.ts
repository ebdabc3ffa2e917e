import { createLocalError } from './failure.ts';

// Option value parsers for Commander.

export function parseWholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw createLocalError(`"${text}" must be a whole number`);
  return Number(text);
}

/** Parses a comma-separated list such as `1,2,3`. The option can be repeated. */
export function parseVersionList(text: string, before: readonly number[] | undefined): readonly number[] {
  return [...(before ?? []), ...text.split(',').map(parseWholeNumber)];
}

/** Accumulates the values of a repeatable option. */
export function collectRepeatedOption(value: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), value];
}

/** Refuses the empty value that an unset shell variable gives, where it would mean that the option is absent. */
export function requireNonEmptyOption(option: string, value: string | undefined): void {
  if (value === '') throw createLocalError(`${option} must not be empty`, 'Give a value, or omit the option.');
}

/** Parses `key=value` options into an object. */
export function parseKeyValueOptions(pairs: readonly string[]): { [key: string]: string } {
  return Object.fromEntries(
    pairs.map((pair) => {
      const at = pair.indexOf('=');
      if (at < 1) throw createLocalError(`"${pair}" must be of the form key=value`);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
}
