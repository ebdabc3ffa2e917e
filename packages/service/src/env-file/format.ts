import { describeReserved, findFileReservation, findReservation } from '../delivery/reserved-variables.ts';
import { formatEnvAssignment } from './format-assignment.ts';
import { FormatError } from './format-error.ts';
import type { EnvFileReader } from './readers.ts';

interface Assignment {
  readonly name: string;
  readonly value: string;
}

export interface EnvFileOptions {
  /** Reports whether the file may set a reserved variable. By default, it may set none. */
  readonly hasConsent?: (name: string) => boolean;
  readonly isWindows?: boolean;
  /** The program that reads the file. By default, the file must suit all readers. */
  readonly reader?: EnvFileReader | undefined;
}

/**
 * Formats variables as a `.env` file, from which its reader gets every value unchanged.
 *
 * @throws {ReservedNamesError} If the file would set a reserved variable without consent.
 * @throws {FormatError} As {@link formatEnvAssignment} does.
 */
export function formatEnvFile(
  variables: readonly Assignment[],
  { hasConsent, isWindows, reader }: EnvFileOptions = {},
): string {
  const refused = variables.filter(
    (variable) => findFileReservation(variable, isWindows) !== undefined && hasConsent?.(variable.name) !== true,
  );
  if (refused.length > 0) throw new ReservedNamesError(refused.map(({ name }) => name));
  return variables.map(({ name, value }) => formatEnvAssignment(name, value, reader)).join('');
}

/** An env file would set reserved variables. The message continues a sentence that starts with their source. */
export class ReservedNamesError extends FormatError {
  readonly names: readonly string[];

  constructor(names: readonly string[]) {
    super(`would set ${describeReserved(names)}`);
    this.names = names;
  }
}

/** Returns the names of the variables that need a consent in the environment of a command. */
export function listReservedNames(variables: readonly Assignment[], isWindows = false): readonly string[] {
  return variables.filter((variable) => findReservation(variable, isWindows) !== undefined).map(({ name }) => name);
}
