import { LockstepError } from '@lockstep/contract/errors';
import type { DirectiveArg } from './parse.ts';

export function getArgValue(args: readonly DirectiveArg[], key: string): string | undefined {
  return args.find((arg) => arg.key === key)?.values[0];
}

/** Parses the positional arguments as node IDs. Throws if one is not a number. */
export function parseNodeArgs(args: readonly DirectiveArg[]): readonly number[] {
  return args.filter((arg) => arg.values.length === 0).map((arg) => parseUnsignedInteger(arg.key));
}

/** Parses the argument at position `at` as a number. */
export function parseNumberArg(args: readonly DirectiveArg[], at: number): number {
  return parseUnsignedInteger(args[at]?.key ?? '');
}

export function parseIdListArg(args: readonly DirectiveArg[], key: string): readonly number[] {
  return args.filter((arg) => arg.key === key).flatMap((arg) => arg.values.map(parseUnsignedInteger));
}

export function parseUnsignedInteger(text: string): number {
  if (!/^\d+$/.test(text)) throw createCaseFileError(`"${text}" is not a number`);
  return Number(text);
}

export function parseBooleanArg(args: readonly DirectiveArg[], key: string): boolean {
  const value = getArgValue(args, key) ?? 'false';
  if (value !== 'true' && value !== 'false') throw createCaseFileError(`${key} must be true or false, is "${value}"`);
  return value === 'true';
}

/** Throws on an unknown option, because ignoring it could change the meaning of the test. */
export function requireKnownOptions(args: readonly DirectiveArg[], known: readonly string[]): void {
  const unknownOption = args.find(({ key, values }) => values.length > 0 && !known.includes(key));
  if (unknownOption !== undefined)
    throw createCaseFileError(
      `unknown option "${unknownOption.key}"; supported options: ${known.join(', ') || 'none'}`,
    );
}

/** Creates the error for an invalid or unsupported test file. The runner adds the line number and command. */
export function createCaseFileError(message: string): LockstepError {
  return new LockstepError('invalid-input', message);
}
