import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { decodeStatements } from './decode-statements.ts';
import { type SqlDialect, type SqlSegment, splitSqlSegments } from './sql-segments.ts';

/** Values for statement placeholders, keyed by placeholder name. */
export interface StatementPlaceholderValues {
  readonly [name: string]: string;
}

/**
 * Substitutes placeholders such as `{{name}}`. To prevent SQL injection, each value is escaped for the enclosing string
 * or identifier, or quoted if the placeholder is unquoted. Unknown placeholders are left unchanged.
 *
 * @throws {LockstepError} `failed-precondition` if a value needs escaping in a position that does not allow it.
 */
export function bindStatement(statement: string, values: StatementPlaceholderValues, dialect: SqlDialect): string {
  const segments = splitSqlSegments(statement, dialect);
  const keywords = segments
    .filter(({ kind }) => kind === 'bare')
    .map(({ text }) => text)
    .join(' ');
  const isStaticBlock =
    /^do(\s+language\s+plpgsql)?$/i.test(keywords.trim()) && !/\bexecute\b|dblink|\blanguage\s*['"]/i.test(statement);
  return segments.map((segment) => bindSegment(segment, { values, dialect, isStaticBlock })).join('');
}

interface Binding {
  readonly values: StatementPlaceholderValues;
  readonly dialect: SqlDialect;
  /** Whether the statement is a PL/pgSQL `DO` block without dynamic SQL, so that its body is parsed only once. */
  readonly isStaticBlock: boolean;
}

function bindSegment(segment: SqlSegment, binding: Binding): string {
  const { text } = segment;
  const { values } = binding;
  switch (segment.kind) {
    case 'text':
      // Use the stricter rules for nested SQL if a placeholder in this string is next to a quote or follows a
      // backslash. A quote suggests that the string itself contains SQL, and a backslash could undo the escaping.
      if (/['"`\\]\{\{|\}\}\\?['"`]/.test(text.slice(1, -1))) return bindNested(text, values);
      return substitute(text, values, (value) =>
        escapeByDoubling(segment.hasEscapes ? escapeByDoubling(value, '\\') : value, segment.quote),
      );
    case 'name':
      return substitute(text, values, (value) => escapeByDoubling(value, segment.quote));
    case 'bare':
      return text.replace(/(?:[\w$\P{ASCII}]|\{\{\s*\w+\s*\}\})+/gu, (word) => bindWord(word, binding));
    case 'comment':
      return substitute(text, values, () => ' ');
    case 'executable-comment':
      return bindNested(text, values);
    case 'body':
      return bindDollarQuoted(text, segment.tag, binding);
    default:
      return segment satisfies never;
  }
}

interface Placeholder {
  readonly name: string;
  readonly start: number;
  readonly end: number;
}

function substitute(
  text: string,
  values: StatementPlaceholderValues,
  escape: (value: string, placeholder: Placeholder) => string,
): string {
  return text.replace(/\{\{\s*(\w+)\s*\}\}/g, (match: string, name: string, start: number) => {
    const value = Object.hasOwn(values, name) ? values[name] : undefined;
    return value === undefined ? match : escape(value, { name, start, end: start + match.length });
  });
}

const onlyPlaceholder = /^\{\{\s*(\w+)\s*\}\}$/;

/** Substitutes values into an unquoted word, such as `{{password}}` or `work_{{name}}`, and quotes the result. */
function bindWord(word: string, { values, dialect }: Binding): string {
  const bound = substitute(word, values, (value) => value);
  if (bound === word) return word;
  const name = onlyPlaceholder.exec(word)?.[1];
  if (name === 'name' || name === 'username') return quoteIdentifier(bound, dialect);
  if (name !== undefined) return quoteLiteral(bound, dialect);
  // For PostgreSQL, lower-case the word before quoting it. Vault leaves the word unquoted, so PostgreSQL would
  // lower-case it.
  const isFolded = dialect === 'postgresql' && /^[\w$]+$/.test(bound);
  return quoteIdentifier(isFolded ? bound.toLowerCase() : bound, dialect);
}

/** Substitutes values into a dollar-quoted string. Changes the string's tag if a value would end the string early. */
function bindDollarQuoted(text: string, tag: string, binding: Binding): string {
  if (!text.slice(tag.length).endsWith(tag))
    throw new LockstepError('failed-precondition', `a statement has an unterminated ${tag} block`);
  const body = bindBody(text.slice(tag.length, -tag.length), binding);
  if ((body + tag).indexOf(tag) === body.length) return tag + body + tag;
  const uniqueTag = `$q${randomBytes(16).toString('hex')}$`;
  return uniqueTag + body + uniqueTag;
}

function bindBody(body: string, binding: Binding): string {
  if (binding.isStaticBlock)
    return splitSqlSegments(body, binding.dialect)
      .map((segment) => bindSegment(segment, { ...binding, isStaticBlock: false }))
      .join('');
  return onlyPlaceholder.test(body)
    ? substitute(body, binding.values, (value) => value)
    : bindNested(body, binding.values);
}

/**
 * Substitutes values into text that the server may parse several times, such as the argument of EXECUTE. No escaping is
 * correct for every level of parsing, so the values must not need any. A quoted value must contain no quotes, and an
 * unquoted value must be a single word.
 */
function bindNested(text: string, values: StatementPlaceholderValues): string {
  const callsFormat = /\bformat\s*\(/i.test(text);
  const hasDollarQuotes = /\$[\w\P{ASCII}]*\$/u.test(text);
  const isComment = text.startsWith('/*');
  return substitute(text, values, (value, { name, start, end }) => {
    const before = text.slice(Math.max(0, start - contextLength), start);
    const quote = /(['"`])[\w./=-]*$/.exec(before)?.[1];
    const isQuoted =
      quote !== undefined && quote === /^[\w.-]*\\*(['"`])/.exec(text.slice(end, end + contextLength))?.[1];
    const isSafe = isQuoted
      ? !/['"`\\]/.test(value) &&
        !(hasDollarQuotes && value.includes('$')) &&
        !(isComment && /\*\/|\/\*/.test(`${before.slice(-1)}${value}`)) &&
        !(callsFormat && value.includes('%') && !/,\s*'$/.test(before))
      : name === 'expiration' || (/^[\w.@:+=-]+$/.test(value) && !value.includes('--'));
    if (isSafe) return value;
    throw new LockstepError(
      'failed-precondition',
      `the value of {{${name}}} has characters that are not allowed in a dollar-quoted block or string with nested SQL; ` +
        'move the placeholder to a plain statement, or change the password policy or username',
    );
  });
}

/** Characters searched for a quote on each side of a placeholder, enough for the longest identifier. */
const contextLength = 64;

/** Escapes a quote or backslash character by doubling it. */
function escapeByDoubling(value: string, character: string): string {
  return value.replaceAll(character, character + character);
}

export function quoteLiteral(value: string, dialect: SqlDialect): string {
  return `'${escapeByDoubling(dialect === 'mysql' ? escapeByDoubling(value, '\\') : value, "'")}'`;
}

/** Quotes an identifier or a MySQL account name. */
export function quoteIdentifier(value: string, dialect: SqlDialect): string {
  const quote = dialect === 'mysql' ? '`' : '"';
  return quote + escapeByDoubling(value, quote) + quote;
}

/** Returns the SQL statements in one entry of a statement field, in any encoding that `decodeStatements` accepts. */
export function splitStatements(entry: string, dialect: SqlDialect): readonly string[] {
  const decoded = decodeStatements(entry);
  if (typeof decoded === 'string') return splitAtSemicolons(decoded, dialect);
  // As in Vault, do not split an array item that holds a MySQL compound statement, although it has unquoted semicolons.
  const isCompound = (item: string): boolean => dialect === 'mysql' && /;\s*end\b/i.test(item);
  return decoded.flatMap((item) => (isCompound(item) ? [item] : splitAtSemicolons(item, dialect)));
}

/** Splits SQL at semicolons outside quotes, dollar-quoted blocks and comments. */
function splitAtSemicolons(text: string, dialect: SqlDialect): readonly string[] {
  const statements = [''];
  for (const segment of splitSqlSegments(text, dialect)) {
    const [first = '', ...others] = segment.kind === 'bare' ? segment.text.split(';') : [segment.text];
    statements.push((statements.pop() ?? '') + first, ...others);
  }
  return statements.map((statement) => statement.trim()).filter((statement) => statement !== '');
}
