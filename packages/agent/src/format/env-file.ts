import { isReservedVariable } from '@lockstep/service/delivery/reserved-variables';
import { FormatError, type Variable } from './variables.ts';
import { quoteForShell } from '@lockstep/service/delivery/shell-syntax';

/**
 * Formats variables as a `.env` file. A POSIX shell and `parseEnvFile` read every value back unchanged. So does the
 * `dotenv` package, unless a value has a carriage return, ends with a backslash, or has both a single quote and one of
 * `"`, `$`, `\` and a backtick.
 *
 * @throws {FormatError} If a variable is reserved.
 */
export function formatEnvFile(variables: readonly Pick<Variable, 'name' | 'value'>[]): string {
  const reserved = variables.find(({ name }) => isReservedVariable(name));
  if (reserved !== undefined)
    throw new FormatError(
      `a field would set ${reserved.name}, which is reserved because it changes how programs run; rename the field`,
    );
  return variables.map(({ name, value }) => `${name}=${quoteForShell(value)}\n`).join('');
}
