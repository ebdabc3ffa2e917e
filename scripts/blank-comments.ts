/** The kinds of TypeScript token that can be replaced with spaces. */
type Token = 'comment' | 'string' | 'regex';

/**
 * Replaces comments with spaces, so that searches match only code. Newlines are preserved. The `comments-and-strings`
 * mode also blanks strings, templates and regular expressions.
 */
export function replaceCommentsWithSpaces(text: string, mode: 'comments' | 'comments-and-strings'): string {
  let out = '';
  const blank = (from: number, to: number): void => {
    out += text.slice(out.length, from) + text.slice(from, to).replaceAll(/[^\n]+/g, (run) => ' '.repeat(run.length));
  };
  // Number of unclosed braces in each enclosing `${…}` of a template literal.
  const templates: number[] = [];
  const delimiter = /['"`/{}]/g;
  for (let offset = 0; delimiter.test(text); delimiter.lastIndex = offset) {
    offset = delimiter.lastIndex - 1;
    const found = detectToken(text, offset);
    if (found !== undefined) {
      const end = findTokenEnd(text, offset, found);
      if (found === 'comment') blank(offset, end);
      else if (mode === 'comments-and-strings') blank(offset + 1, end - 1);
      offset = end;
      continue;
    }
    const character = text[offset];
    if (character === '`' || (character === '}' && templates.at(-1) === 0)) {
      if (character === '}') templates.pop();
      const end = findTemplateTextEnd(text, offset + 1);
      if (mode === 'comments-and-strings') blank(offset + 1, end);
      if (text.startsWith('${', end)) templates.push(0);
      offset = text.startsWith('${', end) ? end + 2 : end + 1;
      continue;
    }
    const depth = templates.pop();
    if (depth !== undefined) templates.push(depth + (character === '{' ? 1 : character === '}' ? -1 : 0));
    offset += 1;
  }
  return out + text.slice(out.length);
}

function detectToken(text: string, offset: number): Token | undefined {
  const character = text[offset];
  if (character === "'" || character === '"') return 'string';
  if (character !== '/') return undefined;
  if (text[offset + 1] === '/' || text[offset + 1] === '*') return 'comment';
  return isValueBefore(text, offset) ? undefined : 'regex';
}

function isValueBefore(text: string, offset: number): boolean {
  // A `/` is a division if it follows an operand, and otherwise starts a regular expression. Search only the current
  // line for the operand, because the formatter never starts a line with a division operator.
  const before = text.slice(text.lastIndexOf('\n', offset) + 1, offset).trimEnd();
  if (/(^|\W)(return|typeof|case|of|in|do|else|await|yield|void|throw)$/.test(before)) return false;
  return /[\w$)\]}'"`]$/.test(before);
}

function findTokenEnd(text: string, offset: number, token: Token): number {
  if (token === 'comment') {
    const end = text[offset + 1] === '/' ? text.indexOf('\n', offset) : text.indexOf('*/', offset + 2) + 2;
    return end < offset + 2 ? text.length : end;
  }
  const closing = token === 'regex' ? '/' : text[offset];
  let isInClass = false;
  for (let i = offset + 1; i < text.length; i++) {
    const character = text[i];
    if (character === '\\') i += 1;
    else if (character === '\n') return i;
    else if (token === 'regex' && (character === '[' || character === ']')) isInClass = character === '[';
    else if (character === closing && !isInClass) return i + 1;
  }
  return text.length;
}

/** Returns the offset of the template's closing backtick or next `${`. */
function findTemplateTextEnd(text: string, from: number): number {
  for (let i = from; i < text.length; i++) {
    if (text[i] === '\\') i += 1;
    else if (text[i] === '`' || text.startsWith('${', i)) return i;
  }
  return text.length;
}
