import { findReservation } from '@lockstep/service/delivery/reserved-variables';
import { quoteForShell } from '@lockstep/service/delivery/shell-syntax';
import type { Variable } from './variables.ts';

type Assignment = Pick<Variable, 'name' | 'value'>;

/**
 * Formats variables as a `.env` file. A POSIX shell and `parseEnvFile` read every value back unchanged. So does the
 * `dotenv` package, unless a value has a carriage return, ends with a backslash, or has both a single quote and one of
 * `"`, `$`, `\` and a backtick.
 *
 * If a program will load the file, the caller must first check {@link listReservedNames}.
 */
export function formatEnvFile(variables: readonly Assignment[]): string {
  return variables.map(({ name, value }) => `${name}=${quoteForShell(value)}\n`).join('');
}

/** Returns the names of the variables that need a consent. */
export function listReservedNames(variables: readonly Assignment[], isWindows = false): readonly string[] {
  return variables.filter((variable) => findReservation(variable, isWindows) !== undefined).map(({ name }) => name);
}
