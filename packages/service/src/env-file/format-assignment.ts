// Writes one variable of an env file. The format has no standard, and its readers disagree on escapes and on `$`.
// test/compatibility/env-files/output.external.test.ts checks these rules against each loader.
import { formatAssignment } from '../delivery/shell-syntax.ts';
import { FormatError } from './format-error.ts';
import { type EnvFileReader, envFileReaders } from './readers.ts';

/**
 * Returns the line that sets a variable.
 *
 * @param reader - Without one, every reader must get the value from the same line.
 * @throws {NoCommonFormError} If the readers would disagree, and none is named.
 * @throws {FormatError} If the named reader has no syntax for the value.
 */
export function formatEnvAssignment(name: string, value: string, reader: EnvFileReader | undefined): string {
  if (reader === 'shell' || hasCommonForm(value)) return formatAssignment(name, value);
  const quoted = reader === undefined ? undefined : loaderQuoting[reader](value);
  if (quoted !== undefined) return `${name}=${quoted}\n`;
  if (isPemWithCrlf(value)) return formatAssignment(name, value);
  if (reader === undefined) throw new NoCommonFormError(name);
  throw new FormatError(
    `${reader} cannot read the value of ${name}; deliver it with lockstep run, as JSON, or in a file of its own`,
  );
}

/** The readers of env files disagree on a value. The caller adds how to name the reader. */
export class NoCommonFormError extends FormatError {
  constructor(name: string) {
    super(`shells and .env loaders would read different values for ${name}`);
  }

  /** @param option - The option that names the reader. */
  describe(option: string): string {
    return `${this.message}; set ${option} to the program that reads the file: ${envFileReaders.join(', ')}`;
  }
}

/** Reports whether every loader reads the shell's form of `value`. */
function hasCommonForm(value: string): boolean {
  // In double quotes, a shell needs escapes, and Node's dotenv removes none of them.
  if (value.includes("'")) return !/["$\\`\r]/.test(value);
  // In single quotes, python-dotenv replaces `\\` and `${…}`, and the loaders take `\'` for an escaped quote.
  // python-dotenv and Node's dotenv also convert carriage returns.
  return !/\\\\|\\$|\$\{|\r/.test(value);
}

/** A loader may convert the line ends of PEM text, because all of them have the same meaning (RFC 7468, section 2). */
function isPemWithCrlf(value: string): boolean {
  return /^-----BEGIN /m.test(value) && hasCommonForm(value.replaceAll('\r\n', '\n'));
}

type Quoting = (value: string) => string | undefined;

/** Each loader's own syntax, for the values without a common form. A shell must not read it. */
const loaderQuoting: { readonly [reader in Exclude<EnvFileReader, 'shell'>]: Quoting } = {
  'docker-compose': (value) => quoteWithEscapes(value).replaceAll('$', () => '$$'),
  // No quotes and no escape keep python-dotenv from expanding `${…}`.
  'python-dotenv': (value) => (/\$\{/.test(value) ? undefined : quoteWithEscapes(value)),
  'node-dotenv': quoteForNodeDotenv,
};

function quoteWithEscapes(value: string): string {
  return `"${value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\r', '\\r')}"`;
}

/** Node's dotenv and `--env-file` have three kinds of quotes. Their only escapes are in double quotes. */
function quoteForNodeDotenv(value: string): string | undefined {
  // Both drop a carriage return, and only dotenv has an escape for it.
  if (value.includes('\r')) return undefined;
  // A final backslash would hide the closing quote.
  if (value.endsWith('\\')) return /^[\s'"`]|[#\n\u2028\u2029]/.test(value) ? undefined : value;
  if (!value.includes("'")) return `'${value}'`;
  if (!/"|\\[nr]/.test(value)) return `"${value}"`;
  return value.includes('`') ? undefined : `\`${value}\``;
}
