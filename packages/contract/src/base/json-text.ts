// Parses JSON that a person wrote. V8's own errors can quote a secret, and some name no position.

/** A node refuses a request that is nested more deeply. */
const depthMax = 64;
/** Three times the values of the largest secret. */
const valuesMax = 100_000;

/**
 * Parses JSON within limits on its depth and its number of values.
 *
 * @param parse - `JSON.parse`, or a function that calls it.
 * @param createError - Builds the error to throw. `problem` follows the input's name, and never quotes the text.
 */
export function parseJsonText(
  text: string,
  parse: (text: string) => unknown,
  createError: (problem: string) => Error,
): unknown {
  const exceeded = findExceededLimit(text);
  if (exceeded !== undefined) throw createError(exceeded);
  try {
    return parse(text);
  } catch {
    const offset = findErrorOffset(text);
    const lines = text.slice(0, offset).split('\n');
    const column = (lines.at(-1)?.length ?? 0) + 1;
    throw createError(`is not valid JSON: line ${lines.length} ${describeMistake(text, offset)} (column ${column})`);
  }
}

function findExceededLimit(text: string): string | undefined {
  let depth = 0;
  let values = 0;
  let isInString = false;
  for (let offset = 0; offset < text.length; offset++) {
    const character = text[offset];
    if (character === '"') isInString = !isInString;
    if (isInString) {
      if (character === '\\') offset++;
      continue;
    }
    const opens = character === '{' || character === '[';
    if (opens) depth++;
    if (character === '}' || character === ']') depth--;
    if (opens || character === ',') values++;
    if (depth > depthMax) return `has more than ${depthMax} levels of nesting`;
    if (values > valuesMax) return `has more than ${valuesMax} values`;
  }
  return undefined;
}

/** Returns the length of the longest prefix with which a JSON text can start. */
function findErrorOffset(text: string): number {
  let valid = 0;
  let invalid = text.length + 1;
  while (invalid - valid > 1) {
    const middle = Math.floor((valid + invalid) / 2);
    if (canStartJson(text.slice(0, middle))) valid = middle;
    else invalid = middle;
  }
  return valid;
}

function canStartJson(prefix: string): boolean {
  try {
    JSON.parse(prefix);
    return true;
  } catch (error) {
    const reason = String(error);
    const position = /JSON at position (\d+)/.exec(reason)?.[1];
    return position === undefined ? reason.endsWith('end of JSON input') : Number(position) >= prefix.length;
  }
}

function describeMistake(text: string, offset: number): string {
  const rest = text.slice(offset, offset + 2);
  const before = text.slice(0, offset);
  if (rest === '') return 'ends before the value is complete';
  if (/^(?:\/[/*]|#)/.test(rest)) return 'has a comment';
  if (/^[}\]]/.test(rest) && before.trimEnd().endsWith(',')) return 'closes an object or a list after a comma';
  if (/^['“”]/.test(rest)) return 'has quotation marks other than "';
  if (/^[\r\n\t]/.test(rest)) return 'has a line end or a tab in a string, or an incomplete value';
  if (before.endsWith('\\')) return 'has a backslash that is not doubled';
  return 'has an unexpected character';
}
