export type Dialect = 'postgresql' | 'mysql';

/** A span of SQL with one quoting context: unquoted, comment, dollar-quoted body, string literal or identifier. */
export type Piece =
  | { readonly kind: 'bare' | 'comment' | 'body'; readonly text: string }
  | { readonly kind: 'text'; readonly text: string; readonly quote: string; readonly hasEscapes: boolean }
  | { readonly kind: 'name'; readonly text: string; readonly quote: string };

/**
 * Splits SQL into segments in one pass. An unterminated segment extends to the end, and the segments concatenate to the
 * input.
 */
export function piecesOf(sql: string, dialect: Dialect): readonly Piece[] {
  const pieces: Piece[] = [];
  let bareFrom = 0;
  let at = 0;
  while (at < sql.length) {
    const piece = quotedAt(sql, at, dialect);
    if (piece === undefined) {
      at++;
      continue;
    }
    if (at > bareFrom) pieces.push({ kind: 'bare', text: sql.slice(bareFrom, at) });
    pieces.push(piece);
    at += piece.text.length;
    bareFrom = at;
  }
  if (at > bareFrom) pieces.push({ kind: 'bare', text: sql.slice(bareFrom) });
  return pieces;
}

function quotedAt(sql: string, at: number, dialect: Dialect): Piece | undefined {
  const first = sql[at];
  const isMysql = dialect === 'mysql';
  const upTo = (end: string, from: number): string => {
    const found = sql.indexOf(end, from);
    return sql.slice(at, found < 0 ? sql.length : found + end.length);
  };
  switch (first) {
    case "'": {
      // Backslash escapes apply to E'…' strings in PostgreSQL and to all strings in MySQL.
      const hasEscapes = isMysql || /(?:^|\W)[eE]$/.test(sql.slice(Math.max(0, at - 2), at));
      return textPiece(sql, at, { quote: "'", hasEscapes });
    }
    case '"':
      return isMysql ? textPiece(sql, at, { quote: '"', hasEscapes: true }) : namePiece(sql, at, '"');
    case '`':
      return isMysql ? namePiece(sql, at, '`') : undefined;
    case '-': {
      // In MySQL, `--` starts a comment only before whitespace: 1--1 is a subtraction.
      const isComment = sql[at + 1] === '-' && (!isMysql || /^\s?$/.test(sql.slice(at + 2, at + 3)));
      return isComment ? { kind: 'comment', text: upTo('\n', at) } : undefined;
    }
    case '#':
      return isMysql ? { kind: 'comment', text: upTo('\n', at) } : undefined;
    case '/':
      return sql[at + 1] === '*' ? { kind: 'comment', text: upTo('*/', at + 2) } : undefined;
    case '$': {
      const tag = isMysql ? undefined : /^\$(?:[A-Za-z_]\w{0,62})?\$/.exec(sql.slice(at, at + 65))?.[0];
      return tag === undefined ? undefined : { kind: 'body', text: upTo(tag, at + tag.length) };
    }
    default:
      return undefined;
  }
}

interface Quoting {
  readonly quote: string;
  readonly hasEscapes: boolean;
}

function textPiece(sql: string, at: number, quoting: Quoting): Piece {
  return { kind: 'text', text: quotedText(sql, at, quoting), ...quoting };
}

function namePiece(sql: string, at: number, quote: string): Piece {
  return { kind: 'name', text: quotedText(sql, at, { quote, hasEscapes: false }), quote };
}

/** Returns the text from the opening quote through the closing quote. A doubled quote is an escape. */
function quotedText(sql: string, at: number, of: Quoting): string {
  let end = at + 1;
  while (end < sql.length) {
    if (of.hasEscapes && sql[end] === '\\') end += 2;
    else if (sql[end] !== of.quote) end++;
    else if (sql[end + 1] === of.quote) end += 2;
    else return sql.slice(at, end + 1);
  }
  return sql.slice(at);
}
