import { LockstepError } from '@lockstep/contract/errors';
import { compilePolicy } from './compile.ts';

/**
 * Rewrites a policy in the layout of `vault policy fmt`: one entry on each line, two spaces of indentation, and aligned
 * `=` signs. Comments and single blank lines are kept, and a list that is on one line stays on one line.
 *
 * @throws {LockstepError} `invalid-input` if the policy is invalid or is JSON.
 */
export function formatPolicy(text: string): string {
  compilePolicy(text, { allowsSlashes: true });
  if (/^\s*\{/.test(text)) throw new LockstepError('invalid-input', 'policy: only HCL can be formatted, not JSON');
  // The tokens are reversed, so that `pop` returns the next one.
  const tokens = [...text.matchAll(tokenPattern)]
    .map(([, space = '', token = '']) => ({ text: token.trimEnd(), lineBreaks: space.split('\n').length - 1 }))
    .toReversed();
  return layOutEntries(readItems(tokens, 'entries'))
    .map((line) => `${line}\n`)
    .join('');
}

/** Matches white space and the token after it. Unlike the parser, this keeps comments, and assumes valid input. */
const tokenPattern = /(\s*)(#[^\n]*|\/\/[^\n]*|\/\*[^]*?\*\/|"(?:[^"\\]|\\.)*"|[\w.+-]+|\S)/gy;

interface Token {
  readonly text: string;
  /** The number of line breaks before the token. */
  readonly lineBreaks: number;
}

/** An entry of a block, an element of a list, or a comment on its own line. */
interface Item {
  readonly kind: 'comment' | 'value';
  /** An entry's key and labels, and whether `=` follows them. */
  readonly key?: { readonly text: string; readonly isAssigned: boolean };
  readonly lines: readonly string[];
  readonly lineBreaks: number;
  /** A comment after the item, on its last line. */
  readonly comment?: string;
}

const isComment = (text: string): boolean => /^[#/]/.test(text);

/** Reads items up to and including the closing bracket, or to the end of the text. */
function readItems(tokens: Token[], kind: 'entries' | 'elements'): readonly Item[] {
  const items: Item[] = [];
  for (let next = tokens.at(-1); next !== undefined && !/^[\]}]$/.test(next.text); next = tokens.at(-1)) {
    const { text, lineBreaks } = next;
    const last = items.at(-1);
    if (text === ',' || isComment(text)) tokens.pop();
    if (text === ',') continue;
    if (!isComment(text) && kind === 'entries') items.push(...readEntry(tokens, lineBreaks));
    else if (!isComment(text)) items.push({ kind: 'value', lines: readValue(tokens), lineBreaks });
    else if (lineBreaks === 0 && last?.kind === 'value' && last.comment === undefined)
      items[items.length - 1] = { ...last, comment: text };
    else items.push({ kind: 'comment', lines: [text], lineBreaks });
  }
  tokens.pop();
  return items;
}

/** Reads one entry. Comments between its key and its value move before it. */
function readEntry(tokens: Token[], lineBreaks: number): readonly Item[] {
  const words: string[] = [];
  let isAssigned = false;
  for (let next = tokens.at(-1); next !== undefined; next = tokens.at(-1)) {
    if (!isComment(next.text) && (isAssigned || next.text === '{')) break;
    if (/^[=:]$/.test(next.text)) isAssigned = true;
    else words.push(next.text);
    tokens.pop();
  }
  const key = { text: words.filter((word) => !isComment(word)).join(' '), isAssigned };
  const comments = words.filter(isComment).map((text) => ({ kind: 'comment' as const, lines: [text] }));
  const items = [...comments, { kind: 'value' as const, key, lines: readValue(tokens) }];
  return items.map((item, at) => ({ ...item, lineBreaks: at === 0 ? lineBreaks : 1 }));
}

function readValue(tokens: Token[]): readonly string[] {
  const first = tokens.pop()?.text ?? '';
  if (first !== '{' && first !== '[') return [first];
  const items = readItems(tokens, first === '{' ? 'entries' : 'elements');
  if (first === '{') return items.length === 0 ? ['{}'] : ['{', ...layOutEntries(items).map(indent), '}'];
  const isInline = items.every(
    ({ kind, lines, lineBreaks, comment }) =>
      kind === 'value' && lines.length === 1 && lineBreaks === 0 && comment === undefined,
  );
  if (isInline) return [`[${items.flatMap(({ lines }) => lines).join(', ')}]`];
  const lines = items.flatMap((item) => (item.kind === 'value' ? finishItem(item, '', ',') : item.lines));
  return ['[', ...lines.map(indent), ']'];
}

function layOutEntries(items: readonly Item[]): readonly string[] {
  return splitParagraphs(items).flatMap((paragraph, at) => {
    const width = Math.max(...paragraph.map(({ key }) => (key?.isAssigned === true ? key.text.length : 0)));
    const lines = paragraph.flatMap((item) => {
      if (item.key === undefined) return item.lines;
      return finishItem(item, item.key.isAssigned ? `${item.key.text.padEnd(width)} = ` : `${item.key.text} `, '');
    });
    return at === 0 ? lines : ['', ...lines];
  });
}

/** Splits entries at blank lines, before comments, and around each entry of several lines. */
function splitParagraphs(items: readonly Item[]): readonly (readonly Item[])[] {
  const paragraphs: Item[][] = [];
  for (const item of items) {
    const paragraph = paragraphs.at(-1) ?? [];
    const last = paragraph.at(-1);
    const isApart = last?.kind === 'value' && (item.kind === 'comment' || last.lines.length + item.lines.length > 2);
    if (last === undefined || item.lineBreaks > 1 || isApart) paragraphs.push([item]);
    else paragraph.push(item);
  }
  return paragraphs;
}

function finishItem({ lines, comment }: Item, prefix: string, separator: string): readonly string[] {
  const suffix = comment === undefined ? separator : `${separator} ${comment}`;
  return lines.map((line, at) => `${at === 0 ? prefix : ''}${line}${at === lines.length - 1 ? suffix : ''}`);
}

const indent = (line: string): string => (line === '' ? '' : `  ${line}`);
