// Writes one variable of an env file, which both shells and `.env` loaders read.
import { hash } from 'node:crypto';
import { formatAssignment, quoteForShell } from '../delivery/shell-syntax.ts';
import { FormatError } from './format-error.ts';

/**
 * Returns the lines that set a variable.
 *
 * A shell in a GBK locale needs some values in several quoted parts, and loaders read only one part. Such a value is
 * written twice:
 *
 *     NAME=''#; NAME=$(printf '…'); …; : || : <<'# end HASH'
 *     NAME="…"
 *     # end HASH
 *
 * To a loader, the first line ends with a comment, and the second replaces its value. To a shell, that `#` is part of
 * a word. The shell sets the variable from ASCII text, and skips the second line as a here-document.
 *
 * @throws {FormatError} If loaders would disagree on the second line, or a shell would expand it.
 */
export function formatEnvAssignment(name: string, value: string): string {
  if (!needsSeveralParts(value)) return formatAssignment(name, value);
  // Docker Compose and `parseEnvFile` need a backslash before such a dollar sign, and python-dotenv would keep it.
  // A shell that reads the second line, as after a filter has removed the comments, would run a substitution.
  if (/\$[A-Za-z_{($[]|`/.test(value))
    throw new FormatError(
      `${name} has an apostrophe, a non-ASCII character and a "$" or backtick that .env loaders would misread; ` +
        'deliver it with lockstep run, as JSON, or in a file of its own',
    );

  // No value can contain its own hash, and so end the here-document.
  const delimiter = `# end ${hash('sha256', value).slice(0, 32)}`;
  // The period keeps the substitution from removing final line ends.
  const setInShell = `${name}=$(printf '${escapeForPrintf(value)}.'); ${name}=\${${name}%.}`;
  // The command after `||` never runs. Otherwise a shell could write the here-document to a temporary file.
  const skipInShell = `: || : <<'${delimiter}'`;
  const setInLoaders = `${name}="${value.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
  return `${name}=''#; ${setInShell}; ${skipInShell}\n${setInLoaders}\n${delimiter}\n`;
}

/** Reports whether the shell's form of `value` closes its double quotes and opens them again. */
function needsSeveralParts(value: string): boolean {
  if (!value.includes("'")) return false;
  const withoutEscapes = quoteForShell(value).replace(/\\./gs, '_');
  return withoutEscapes.includes('""');
}

/** Returns a format of `printf` that prints the UTF-8 bytes of `value`, and needs no quoting within single quotes. */
function escapeForPrintf(value: string): string {
  const bytes = Buffer.from(value).toString('latin1');
  return bytes.replace(/[^\w ]/g, (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, '0')}`);
}
