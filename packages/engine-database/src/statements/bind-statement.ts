import { LockstepError } from '@lockstep/contract/errors';
import { type SqlDialect, type SqlSegment, splitSqlSegments } from './sql-segments.ts';

/** Values for statement placeholders, keyed by placeholder name. */
export interface StatementValues {
  readonly [name: string]: string;
}

/**
 * Substitutes placeholders such as `{{name}}`. To prevent SQL injection, each value is escaped for the enclosing string
 * or identifier, or quoted if the placeholder is unquoted. Unknown placeholders are left unchanged.
 */
export function bindStatement(statement: string, values: StatementValues, dialect: SqlDialect): string {
  return splitSqlSegments(statement, dialect)
    .map((segment) =>
      segment.text.replace(placeholder, (match: string, name: string) => {
        const value = Object.hasOwn(values, name) ? values[name] : undefined;
        return value === undefined ? match : escapeForSegment(segment, { name, value, dialect });
      }),
    )
    .join('');
}

const placeholder = /\{\{\s*(\w+)\s*\}\}/g;
/** Placeholders that are quoted as identifiers, not strings, if they appear unquoted. */
const identifierPlaceholders: ReadonlySet<string> = new Set(['name', 'username']);

interface Binding {
  readonly name: string;
  readonly value: string;
  readonly dialect: SqlDialect;
}

function escapeForSegment(segment: SqlSegment, { name, value, dialect }: Binding): string {
  switch (segment.kind) {
    case 'text':
      return escapeByDoubling(segment.hasEscapes ? escapeByDoubling(value, '\\') : value, segment.quote);
    case 'name':
      return escapeByDoubling(value, segment.quote);
    case 'bare':
      return identifierPlaceholders.has(name) ? quoteIdentifier(value, dialect) : quoteLiteral(value, dialect);
    case 'comment':
      return '';
    case 'body':
      // Values cannot be escaped reliably inside a dollar-quoted block. Accept only characters that need no escaping.
      if (/^[\w.@:+ -]*$/.test(value)) return value;
      throw new LockstepError(
        'failed-precondition',
        `the value of {{${name}}} has characters that are not allowed in a dollar-quoted block`,
      );
    default:
      return segment satisfies never;
  }
}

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

/** Splits SQL at semicolons outside quotes, dollar-quoted blocks and comments. */
export function splitStatements(text: string, dialect: SqlDialect): readonly string[] {
  const statements = [''];
  for (const segment of splitSqlSegments(text, dialect)) {
    const [first = '', ...others] = segment.kind === 'bare' ? segment.text.split(';') : [segment.text];
    statements.push((statements.pop() ?? '') + first, ...others);
  }
  return statements.map((statement) => statement.trim()).filter((statement) => statement !== '');
}
