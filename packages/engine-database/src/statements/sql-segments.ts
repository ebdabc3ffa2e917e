export type SqlDialect = 'postgresql' | 'mysql';

/** A span of SQL with one quoting context: unquoted, comment, dollar-quoted body, string literal or identifier. */
export type SqlSegment =
  | { readonly kind: 'bare' | 'comment' | 'executable-comment'; readonly text: string }
  | { readonly kind: 'body'; readonly text: string; readonly tag: string }
  | { readonly kind: 'text'; readonly text: string; readonly quote: string; readonly hasEscapes: boolean }
  | { readonly kind: 'name'; readonly text: string; readonly quote: string };

/**
 * Splits SQL into segments in one pass. An unterminated segment extends to the end, and the segments concatenate to the
 * input.
 */
export function splitSqlSegments(sql: string, dialect: SqlDialect): readonly SqlSegment[] {
  const segments: SqlSegment[] = [];
  let bareFrom = 0;
  let offset = 0;
  while (offset < sql.length) {
    const segment = readDelimitedSegment(sql, offset, dialect);
    if (segment === undefined) {
      offset++;
      continue;
    }
    if (offset > bareFrom) segments.push({ kind: 'bare', text: sql.slice(bareFrom, offset) });
    segments.push(segment);
    offset += segment.text.length;
    bareFrom = offset;
  }
  if (offset > bareFrom) segments.push({ kind: 'bare', text: sql.slice(bareFrom) });
  return segments;
}

function readDelimitedSegment(sql: string, offset: number, dialect: SqlDialect): SqlSegment | undefined {
  const first = sql[offset];
  const isMysql = dialect === 'mysql';
  const readUntil = (end: string, from: number): string => {
    const found = sql.indexOf(end, from);
    return sql.slice(offset, found < 0 ? sql.length : found + end.length);
  };
  switch (first) {
    case "'": {
      // Backslash escapes apply to E'…' strings in PostgreSQL and to all strings in MySQL.
      const hasEscapes = isMysql || /(?:^|\W)[eE]$/.test(sql.slice(Math.max(0, offset - 2), offset));
      return readStringLiteral(sql, offset, { quote: "'", hasEscapes });
    }
    case '"':
      return isMysql
        ? readStringLiteral(sql, offset, { quote: '"', hasEscapes: true })
        : readIdentifier(sql, offset, '"');
    case '`':
      return isMysql ? readIdentifier(sql, offset, '`') : undefined;
    case '-': {
      // In MySQL, `--` starts a comment only before whitespace: 1--1 is a subtraction.
      const isComment = sql[offset + 1] === '-' && (!isMysql || /^\s?$/.test(sql.slice(offset + 2, offset + 3)));
      return isComment
        ? { kind: 'comment', text: isMysql ? readUntil('\n', offset) : matchAt(/[^\r\n]*/y, sql, offset) }
        : undefined;
    }
    case '#':
      return isMysql ? { kind: 'comment', text: readUntil('\n', offset) } : undefined;
    case '/':
      // Do not treat /*! … */ and /*M! … */ as comments, because MySQL and MariaDB execute their contents.
      if (sql[offset + 1] !== '*') return undefined;
      if (!isMysql) return { kind: 'comment', text: readNestedComment(sql, offset) };
      return {
        kind: matchAt(/M?!/y, sql, offset + 2) === '' ? 'comment' : 'executable-comment',
        text: readUntil('*/', offset + 2),
      };
    case '$': {
      // A dollar sign within an identifier does not start a quote.
      const tag = isMysql ? '' : matchAt(/(?<![\w$\P{ASCII}])\$(?!\d)[\w\P{ASCII}]*\$/uy, sql, offset);
      return tag === '' ? undefined : { kind: 'body', tag, text: readUntil(tag, offset + tag.length) };
    }
    default:
      return undefined;
  }
}

/** Returns the text that a sticky pattern matches at `offset`, or an empty string. */
function matchAt(pattern: RegExp, sql: string, offset: number): string {
  pattern.lastIndex = offset;
  return pattern.exec(sql)?.[0] ?? '';
}

function readNestedComment(sql: string, offset: number): string {
  const rest = sql.slice(offset);
  let depth = 0;
  for (const match of rest.matchAll(/\/\*|\*\//g)) {
    depth += match[0] === '/*' ? 1 : -1;
    if (depth === 0) return rest.slice(0, match.index + 2);
  }
  return rest;
}

interface Quoting {
  readonly quote: string;
  readonly hasEscapes: boolean;
}

function readStringLiteral(sql: string, offset: number, quoting: Quoting): SqlSegment {
  return { kind: 'text', text: readQuoted(sql, offset, quoting), ...quoting };
}

function readIdentifier(sql: string, offset: number, quote: string): SqlSegment {
  return { kind: 'name', text: readQuoted(sql, offset, { quote, hasEscapes: false }), quote };
}

/** Returns the text from the opening quote through the closing quote. A doubled quote is an escape. */
function readQuoted(sql: string, offset: number, quoting: Quoting): string {
  let end = offset + 1;
  while (end < sql.length) {
    if (quoting.hasEscapes && sql[end] === '\\') end += 2;
    else if (sql[end] !== quoting.quote) end++;
    else if (sql[end + 1] === quoting.quote) end += 2;
    else return sql.slice(offset, end + 1);
  }
  return sql.slice(offset);
}
