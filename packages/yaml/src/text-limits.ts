// Checks the size of YAML text before it is parsed. No token is kept, so a refusal needs little memory.
import { CST, Lexer } from 'yaml';

/** Maximum number of lines. Counting them refuses most oversized files sooner than counting tokens. */
const yamlLinesMax = 500_000;
/** Maximum length of one value as it is written, with its indentation. A node accepts no request of this size. */
const yamlScalarLengthMax = 2_000_000;

interface ExceededLimit {
  readonly problem: string;
  readonly position: { readonly line: number; readonly col: number };
}

/** Returns the first limit on lines, tokens or the length of a value that the text exceeds. */
export function findExceededLimit(text: string, tokensMax: number): ExceededLimit | undefined {
  const end = locate(text, text.length - 1);
  if (end.line > yamlLinesMax) return { problem: `more than ${yamlLinesMax} lines`, position: end };
  if (text.length <= Math.min(tokensMax, yamlScalarLengthMax)) return undefined;
  let tokens = 0;
  let offset = 0;
  for (const lexeme of new Lexer().lex(text)) {
    // The lexer adds these marks, which are not in the text.
    if (lexeme === CST.SCALAR || lexeme === CST.DOCUMENT || lexeme === CST.FLOW_END) continue;
    if (lexeme.length > yamlScalarLengthMax)
      return { problem: `a value of more than ${yamlScalarLengthMax} characters`, position: locate(text, offset) };
    if (lexeme.trimStart() !== '' || lexeme.endsWith('\n')) tokens++;
    if (tokens > tokensMax) return { problem: `more than ${tokensMax} tokens`, position: locate(text, offset) };
    offset += lexeme.length;
  }
  return undefined;
}

/** Returns the position of a character, or the start of the first line past the limit. */
function locate(text: string, offset: number): ExceededLimit['position'] {
  let line = 1;
  let lineStart = 0;
  for (let at = text.indexOf('\n'); at !== -1 && at < offset; at = text.indexOf('\n', at + 1)) {
    line++;
    lineStart = at + 1;
    if (line > yamlLinesMax) return { line, col: 1 };
  }
  return { line, col: offset - lineStart + 1 };
}
