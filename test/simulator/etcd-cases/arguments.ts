import { LockstepError } from '@lockstep/contract/errors';
import type { Arg } from './parse.ts';

export function valueOf(args: readonly Arg[], key: string): string | undefined {
  return args.find((arg) => arg.key === key)?.values[0];
}

/** Parses the positional arguments as node IDs. Throws if one is not a number. */
export function nodesNamed(args: readonly Arg[]): readonly number[] {
  return args.filter((arg) => arg.values.length === 0).map((arg) => idIn(arg.key));
}

/** Parses the argument at position `at` as a number. */
export function numberAt(args: readonly Arg[], at: number): number {
  return idIn(args[at]?.key ?? '');
}

export function idsOf(args: readonly Arg[], key: string): readonly number[] {
  return args.filter((arg) => arg.key === key).flatMap((arg) => arg.values.map(idIn));
}

export function idIn(text: string): number {
  if (!/^\d+$/.test(text)) throw unreadable(`"${text}" is not a number`);
  return Number(text);
}

export function flagOf(args: readonly Arg[], key: string): boolean {
  const value = valueOf(args, key) ?? 'false';
  if (value !== 'true' && value !== 'false') throw unreadable(`${key} must be true or false, is "${value}"`);
  return value === 'true';
}

/** Throws on an unknown option, because ignoring it could change the meaning of the test. */
export function requireKnown(args: readonly Arg[], known: readonly string[]): void {
  const stranger = args.find(({ key, values }) => values.length > 0 && !known.includes(key));
  if (stranger !== undefined)
    throw unreadable(`unknown option "${stranger.key}"; supported options: ${known.join(', ') || 'none'}`);
}

/** Creates the error for an invalid or unsupported test file. The runner adds the line number and command. */
export function unreadable(rule: string): LockstepError {
  return new LockstepError('invalid-input', rule);
}
