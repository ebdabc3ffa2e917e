// The parser of `.env` files that the CLI and the console share.

const ignoredLine = /[ \t]*(?:#[^\n]*)?(?:\r?\n|$)/y;
const assignment = /[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t]*=/y;
const quotedValue = /[ \t]*(?:'([^']*)'|`([^`]*)`|"([^"\\]*(?:\\[^][^"\\]*)*)")/y;
const unquotedValue = /(?![ \t]*['"`])[^\n]*/y;
const escapes: { readonly [character: string]: string } = { n: '\n', r: '\r', '\n': '' };

/**
 * Parses a `.env` file: `NAME=value` lines with optional `export`, comments, and quoted values that may span lines.
 * Nothing is expanded. Double quotes allow a shell's escapes, and `\n` and `\r`. A repeated name keeps its last value.
 *
 * @throws {SyntaxError} With the number of the first malformed line.
 */
export function parseEnvFile(content: string): ReadonlyMap<string, string> {
  // A carriage return is part of a quoted value, unless all lines of the file end with one.
  const text = /(?<!\r)\n/.test(content) ? content : content.replaceAll('\r\n', '\n');
  const values = new Map<string, string>();
  let offset = text.startsWith('\uFEFF') ? 1 : 0;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    const sticky = new RegExp(pattern);
    sticky.lastIndex = offset;
    const match = sticky.exec(text);
    offset += match?.[0].length ?? 0;
    return match;
  };
  const fail = (problem: string): never => {
    throw new SyntaxError(`line ${text.slice(0, offset).split('\n').length}: ${problem}`);
  };
  while (offset < text.length) {
    if (take(ignoredLine) !== null) continue;
    const name = take(assignment)?.[1] ?? fail('expected NAME=value');
    const unquoted = take(unquotedValue)?.[0];
    if (unquoted !== undefined) {
      values.set(name, unquoted.replace(/[ \t]#.*/s, '').trim());
      continue;
    }
    const [, single, backticks, double = ''] = take(quotedValue) ?? fail('the quoted value has no closing quote');
    values.set(
      name,
      single ?? backticks ?? double.replace(/\\(["$\\`nr\n])/g, (_, one: string) => escapes[one] ?? one),
    );
    if (take(ignoredLine) === null) fail('text follows the closing quote');
  }
  return values;
}
