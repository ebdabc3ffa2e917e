// Formats the commands that messages suggest. A reader pastes them into a shell, and their values come from other
// users. The console runs this code in a browser.

/** Part of a command, made by {@link words}. */
export interface Words {
  readonly list: readonly Word[];
}

/** A list, or the result of {@link words}, stands for any number of words. An undefined value stands for none. */
export type CommandValue = string | number | undefined | Words | readonly (string | Words)[];

/**
 * Formats a command for bash, zsh, dash or fish. The template's own text is printed as it is. No value can become a
 * second word, an option or a file to read:
 *
 * - A word that has a value is quoted if necessary, so keep punctuation outside of the template.
 * - An operand that starts with a dash follows `--`, and such a value of an option is joined to the option.
 * - In `KEY=VALUE`, a leading `@` of the value is escaped. A pair that this syntax cannot express becomes `@FILE.json`.
 *
 * @example shell`lockstep kv patch ${path} ${field}=VALUE`
 */
export function shell(texts: TemplateStringsArray, ...values: readonly CommandValue[]): string {
  const all = groupArguments(words(texts, ...values).list);
  const first = all.findIndex(({ kind }) => kind === 'dashed-operand');
  if (first === -1) return all.map(({ text }) => text).join(' ');

  const rest = all.slice(first);
  const options = rest.filter(({ kind }) => kind === 'option');
  const operands = rest.filter(({ kind }) => kind !== 'option');
  return [...all.slice(0, first), ...options, { text: '--' }, ...operands].map(({ text }) => text).join(' ');
}

/**
 * Returns a part of a command, to insert into {@link shell}. Use it for an option, which a string cannot be.
 *
 * @example shell`lockstep kv get ${isJson ? words`--format=json` : undefined} ${path}`
 */
export function words(texts: TemplateStringsArray, ...values: readonly CommandValue[]): Words {
  const list: Piece[][] = [[]];
  for (const [index, literal] of texts.entries()) {
    for (const [position, text] of literal.split(' ').entries()) {
      if (position > 0) list.push([]);
      if (text !== '') list.at(-1)?.push({ text, isValue: false });
    }
    for (const [position, word] of listWords(values[index]).entries()) {
      if (position > 0) list.push([]);
      list.at(-1)?.push(...word);
    }
  }
  return { list: list.filter((word) => word.length > 0) };
}

/** Quotes text as one word. Unlike {@link shell}, it does not keep a program from reading the word as an option. */
export function quoteWord(text: string): string {
  // Zsh replaces `=name` with the path of that program, also after the colon of an assignment.
  if (/^[\w@%+=:,./-]+$/.test(text) && !/^=|:=/.test(text)) return text;
  return addQuotes(text);
}

/** Returns a word that is always quoted, such as a list with commas in a command that PowerShell may run. */
export function quoted(text: string): Words {
  return { list: [[{ text: addQuotes(text), isValue: false }]] };
}

function addQuotes(text: string): string {
  // A terminal would not show these characters. A shell without `$'…'` reads the escapes as harmless text.
  if (/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(text)) return `$'${text.replaceAll(/[^\w @%+=:,./-]/gu, escapeBytes)}'`;
  // Within single quotes, fish reads a backslash before a quote or another backslash as an escape.
  return `'${text.replaceAll(/'|\\(?=['\\]|$)/g, String.raw`'\$&'`)}'`;
}

interface Piece {
  readonly text: string;
  /** False for the text of a template. */
  readonly isValue: boolean;
}

type Word = readonly Piece[];

interface Argument {
  readonly kind: 'option' | 'operand' | 'dashed-operand';
  /** The quoted text. That of an option includes its value. */
  readonly text: string;
}

/** The options without a value that messages put before an operand. `-f` is one only in `lockstep write`. */
const flags: ReadonlySet<string> = new Set(['--accessor', '--force', '--now']);

function listWords(value: CommandValue): readonly Word[] {
  if (value === undefined) return [];
  if (typeof value !== 'object') return [[{ text: String(value), isValue: true }]];
  return 'list' in value ? value.list : value.flatMap(listWords);
}

function groupArguments(list: readonly Word[]): readonly Argument[] {
  const isWrite = list.some((word) => joinPieces(word) === 'write' && !word[0]?.isValue);
  const grouped: Argument[] = [];
  for (const word of list) {
    const previous = grouped.at(-1);
    const name = previous?.kind === 'option' ? previous.text : '';
    const needsValue = /^--?\w[\w-]*$/.test(name) && !flags.has(name) && !(isWrite && name === '-f');
    if (isOption(word)) grouped.push({ kind: 'option', text: formatWord(word) });
    else if (needsValue) grouped.splice(-1, 1, { kind: 'option', text: formatOption(name, word) });
    else
      grouped.push({
        kind: joinPieces(word).startsWith('-') ? 'dashed-operand' : 'operand',
        text: formatOperand(word),
      });
  }
  return grouped;
}

function isOption([first]: Word): boolean {
  return first !== undefined && !first.isValue && first.text.startsWith('-');
}

function formatOption(name: string, value: Word): string {
  const text = joinPieces(value);
  if (!text.startsWith('-')) return `${name} ${formatWord(value)}`;
  // A short option has no form with `=`. The value of `-f` is a file.
  if (name === '-f') return `-f ${quoteWord(`./${text}`)}`;
  return quoteWord(name.startsWith('--') ? `${name}=${text}` : name + text);
}

/** The CLI reads a file for `@name` and `KEY=@name`, and stdin for `KEY=-`. It removes the backslash of `KEY=\@`. */
function formatOperand(word: Word): string {
  const at = word.findIndex(({ text, isValue }) => !isValue && text.includes('='));
  const separator = word[at]?.text;
  if (separator === undefined) return formatWord(word);

  const key = joinPieces(word.slice(0, at)) + separator.slice(0, separator.indexOf('='));
  const value = joinPieces(word).slice(key.length + 1);
  const startsWithValue = separator.indexOf('=') === separator.length - 1;
  if (/^$|^@|=/.test(key) || (startsWithValue && /^-$|^\\@/.test(value))) return '@FILE.json';
  return startsWithValue && value.startsWith('@') ? quoteWord(`${key}=\\${value}`) : formatWord(word);
}

function formatWord(word: Word): string {
  const text = joinPieces(word);
  return word.some(({ isValue }) => isValue) ? quoteWord(text) : text;
}

function joinPieces(word: Word): string {
  return word.map(({ text }) => text).join('');
}

function escapeBytes(character: string): string {
  return [...new TextEncoder().encode(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}
