import { LockstepError } from '@lockstep/contract/errors';

/**
 * Maximum number of words, strings and punctuation marks in a policy. A typical rule has 12 to 20. This bounds the time
 * of one compilation, which does not yield, to less than 100 ms.
 */
const hclTokensMax = 65_536;
/** Maximum nesting depth of blocks and lists, which protects the parser's stack. A policy needs only three levels. */
export const hclNestingDepthMax = 16;
/** Maximum length of user input quoted in an error: enough to locate the problem without flooding logs. */
const errorExcerptLengthMax = 40;

/** A value of HCL 1 or JSON, with the offset at which it begins. */
export type HclValue =
  | { readonly kind: 'text'; readonly text: string; readonly at: number }
  /** A number as written in the source, including any unit suffix. */
  | { readonly kind: 'number'; readonly text: string; readonly at: number }
  | { readonly kind: 'boolean'; readonly isTrue: boolean; readonly at: number }
  | { readonly kind: 'null'; readonly at: number }
  | { readonly kind: 'list'; readonly items: readonly HclValue[]; readonly at: number }
  | HclBlock;

/** A brace-delimited list of entries, or the whole document. */
export interface HclBlock {
  readonly kind: 'block';
  readonly entries: readonly HclEntry[];
  readonly at: number;
}

/** An attribute (`key = value`) or a nested block (`key "label" { … }`). */
export interface HclEntry {
  readonly key: string;
  readonly labels: readonly string[];
  readonly value: HclValue;
  readonly at: number;
}

/**
 * Parses the subset of HCL 1 that policies use, or the equivalent JSON. Interpolation and heredocs are not supported.
 * The caller must limit the size of `text`.
 *
 * @throws {LockstepError} `invalid-input` for a syntax error or nesting deeper than `hclNestingDepthMax`.
 */
export function parseHcl(text: string): HclBlock {
  const source = text.startsWith('\ufeff') ? text.slice(1) : text;
  const isJson = /^\s*\{/.test(source);
  if (isJson) requireJson(source);
  const parser = new Parser(source);
  const document = isJson ? parser.value(0) : parser.entries(undefined, 0);
  parser.requireEnd();
  return document.kind === 'block' ? document : parser.fail(0, 'a policy must be an object');
}

/** Creates an `invalid-input` error with the line and column of offset `at` in a policy's text. */
export function createPolicySyntaxError(text: string, at: number, rule: string): LockstepError {
  const before = text.slice(0, at);
  const line = before.split('\n').length;
  const column = at - (before.lastIndexOf('\n') + 1) + 1;
  return new LockstepError('invalid-input', `policy: line ${line}, column ${column}: ${rule}`);
}

/** Quotes user input for an error message, truncated to `errorExcerptLengthMax` characters. */
export function quoteTruncated(word: string): string {
  return JSON.stringify(word.length > errorExcerptLengthMax ? `${word.slice(0, errorExcerptLengthMax)}…` : word);
}

// The parser accepts a superset of JSON, so JSON policies are validated separately.
function requireJson(text: string): void {
  try {
    JSON.parse(text);
  } catch (cause) {
    throw new LockstepError('invalid-input', 'policy: begins like JSON but is not valid JSON', { cause });
  }
}

interface Token {
  readonly kind: 'text' | 'number' | 'word' | 'mark' | 'end';
  /** The unescaped value of a string token, or the source text of any other token. */
  readonly text: string;
  readonly at: number;
}

const trivia = /(?:[ \t\r\n]+|#[^\n]*|\/\/[^\n]*|\/\*[^]*?\*\/)+/y;
const quotedText = /"(?:[^"\\\n]|\\.)*"/y;
const word = /[A-Za-z_][A-Za-z0-9_.-]*/y;
const number = /-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?[a-z]*/y;
const punctuation = '{}[]=,:';

class Parser {
  readonly #text: string;
  #offset = 0;
  #tokenCount = 0;
  #next: Token;

  constructor(text: string) {
    this.#text = text;
    this.#next = this.#scan();
  }

  fail(at: number, rule: string): never {
    throw createPolicySyntaxError(this.#text, at, rule);
  }

  requireEnd(): void {
    if (this.#next.kind !== 'end')
      this.fail(this.#next.at, `${quoteTruncated(this.#next.text)} follows the end of the policy`);
  }

  /**
   * Parses a block's entries. `openOffset` is the position of the opening brace, or undefined for the top level of the
   * document.
   */
  entries(openOffset: number | undefined, depth: number): HclBlock {
    const entries: HclEntry[] = [];
    while (!this.#isAtClose(openOffset)) {
      entries.push(this.#entry(depth));
      if (this.#next.text === ',' && this.#next.kind === 'mark') this.#consume();
    }
    return { kind: 'block', entries, at: openOffset ?? 0 };
  }

  #isAtClose(openOffset: number | undefined): boolean {
    if (this.#next.kind === 'end') {
      if (openOffset !== undefined) this.fail(openOffset, 'this block is not closed');
      return true;
    }
    if (!this.#isMark('}')) return false;
    if (openOffset === undefined) this.fail(this.#next.at, 'unmatched "}"');
    this.#consume();
    return true;
  }

  #entry(depth: number): HclEntry {
    const key = this.#consume();
    if (key.kind !== 'word' && key.kind !== 'text')
      this.fail(key.at, `expected a key, found ${quoteTruncated(key.text)}`);
    const labels: string[] = [];
    while (this.#next.kind === 'text') labels.push(this.#consume().text);
    const hasAssignment = this.#isMark('=') || this.#isMark(':');
    if (hasAssignment) this.#consume();
    else if (!this.#isMark('{')) this.fail(this.#next.at, `"=" or "{" must follow ${quoteTruncated(key.text)}`);
    if (hasAssignment && labels.length > 0)
      this.fail(key.at, `${quoteTruncated(key.text)} has more than one key before "="`);
    return { key: key.text, labels, value: this.value(depth + 1), at: key.at };
  }

  value(depth: number): HclValue {
    const first = this.#consume();
    if (depth > hclNestingDepthMax) this.fail(first.at, `nested deeper than ${hclNestingDepthMax} levels`);
    if (first.kind === 'text') return { kind: 'text', text: first.text, at: first.at };
    if (first.kind === 'number') return { kind: 'number', text: first.text, at: first.at };
    if (first.text === 'true' || first.text === 'false')
      return { kind: 'boolean', isTrue: first.text === 'true', at: first.at };
    if (first.text === 'null') return { kind: 'null', at: first.at };
    if (first.kind === 'mark' && first.text === '[') return this.#list(first.at, depth);
    if (first.kind === 'mark' && first.text === '{') return this.entries(first.at, depth);
    if (first.kind === 'end') return this.fail(first.at, 'expected a value, found end of input');
    return this.fail(first.at, `expected a value, found ${quoteTruncated(first.text)} (strings need double quotes)`);
  }

  #list(openOffset: number, depth: number): HclValue {
    const items: HclValue[] = [];
    while (!this.#isMark(']')) {
      if (this.#next.kind === 'end') this.fail(openOffset, 'this list is not closed');
      items.push(this.value(depth + 1));
      if (this.#isMark(',')) this.#consume();
      else if (!this.#isMark(']')) this.fail(this.#next.at, '"," or "]" must follow a list\'s element');
    }
    this.#consume();
    return { kind: 'list', items, at: openOffset };
  }

  #isMark(mark: string): boolean {
    return this.#next.kind === 'mark' && this.#next.text === mark;
  }

  #consume(): Token {
    const token = this.#next;
    if (token.kind !== 'end') this.#next = this.#scan();
    return token;
  }

  #scan(): Token {
    this.#match(trivia);
    const at = this.#offset;
    const first = this.#text[at];
    if (first === undefined) return { kind: 'end', text: '', at };
    if (++this.#tokenCount > hclTokensMax)
      this.fail(at, `more than ${hclTokensMax} words, strings and punctuation marks; split the policy`);
    if (punctuation.includes(first)) {
      this.#offset += 1;
      return { kind: 'mark', text: first, at };
    }
    if (first === '"') return { kind: 'text', text: this.#unquote(this.#match(quotedText), at), at };
    const letters = this.#match(word);
    if (letters !== undefined) return { kind: 'word', text: letters, at };
    const digits = this.#match(number);
    if (digits !== undefined) return { kind: 'number', text: digits, at };
    if (this.#text.startsWith('/*', at)) this.fail(at, 'this comment is not closed');
    if (this.#text.startsWith('<<', at)) this.fail(at, 'heredocs are not supported');
    const codePoint = this.#text.codePointAt(at) ?? 0;
    const character = String.fromCodePoint(codePoint);
    if (/[\p{C}\p{Z}]/u.test(character))
      this.fail(at, `unexpected invisible character U+${codePoint.toString(16).toUpperCase().padStart(4, '0')}`);
    return this.fail(at, `unexpected character ${quoteTruncated(character)}`);
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#offset;
    const found = pattern.exec(this.#text)?.[0];
    if (found !== undefined) this.#offset += found.length;
    return found;
  }

  #unquote(literal: string | undefined, at: number): string {
    if (literal === undefined) return this.fail(at, 'this string is not closed on its line');
    // HCL uses JSON's escapes, but also allows literal tabs.
    try {
      return JSON.parse(literal.replaceAll('\t', '\\t'));
    } catch {
      return this.fail(at, 'this string has a control character or an unknown escape');
    }
  }
}
