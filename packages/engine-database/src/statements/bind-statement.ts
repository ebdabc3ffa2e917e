import { LockstepError } from '@lockstep/contract/errors';
import { type Dialect, type Piece, piecesOf } from './pieces.ts';

/** Values for statement placeholders, keyed by placeholder name. */
export interface StatementValues {
  readonly [name: string]: string;
}

/**
 * Substitutes placeholders such as `{{name}}`. To prevent SQL injection, each value is escaped for the enclosing string
 * or identifier, or quoted if the placeholder is unquoted. Unknown placeholders are left unchanged.
 */
export function bindStatement(statement: string, values: StatementValues, dialect: Dialect): string {
  return piecesOf(statement, dialect)
    .map((piece) =>
      piece.text.replace(placeholder, (written: string, name: string) => {
        const value = Object.hasOwn(values, name) ? values[name] : undefined;
        return value === undefined ? written : inPlace(piece, { name, value, dialect });
      }),
    )
    .join('');
}

const placeholder = /\{\{\s*(\w+)\s*\}\}/g;
/** Placeholders that are quoted as identifiers, not strings, if they appear unquoted. */
const namesAccounts: ReadonlySet<string> = new Set(['name', 'username']);

interface Placed {
  readonly name: string;
  readonly value: string;
  readonly dialect: Dialect;
}

function inPlace(piece: Piece, { name, value, dialect }: Placed): string {
  switch (piece.kind) {
    case 'text':
      return doubled(piece.hasEscapes ? doubled(value, '\\') : value, piece.quote);
    case 'name':
      return doubled(value, piece.quote);
    case 'bare':
      return namesAccounts.has(name) ? quoteName(value, dialect) : quoteText(value, dialect);
    case 'comment':
      return '';
    case 'body':
      // The block is parsed again when it runs, so the correct escaping is unknown. Allow only safe characters.
      if (/^[\w.@:+ -]*$/.test(value)) return value;
      throw new LockstepError(
        'failed-precondition',
        `the value of {{${name}}} has characters that are not allowed in a dollar-quoted block`,
      );
    default:
      return piece satisfies never;
  }
}

/** Escapes a quote or backslash character by doubling it. */
function doubled(value: string, mark: string): string {
  return value.replaceAll(mark, mark + mark);
}

export function quoteText(value: string, dialect: Dialect): string {
  return `'${doubled(dialect === 'mysql' ? doubled(value, '\\') : value, "'")}'`;
}

/** Quotes an identifier or a MySQL account name. */
export function quoteName(value: string, dialect: Dialect): string {
  const quote = dialect === 'mysql' ? '`' : '"';
  return quote + doubled(value, quote) + quote;
}

/** Splits SQL at semicolons outside quotes, dollar-quoted blocks and comments. */
export function splitStatements(text: string, dialect: Dialect): readonly string[] {
  const statements = [''];
  for (const piece of piecesOf(text, dialect)) {
    const [first = '', ...others] = piece.kind === 'bare' ? piece.text.split(';') : [piece.text];
    statements.push((statements.pop() ?? '') + first, ...others);
  }
  return statements.map((statement) => statement.trim()).filter((statement) => statement !== '');
}
