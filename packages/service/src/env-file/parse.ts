// The parser of `.env` files that the CLI and the console share. The format has no specification. Where python-dotenv,
// Docker Compose and dotenv-expand differ, ".env files" in docs/reference/run.md states the choice.
// It must read back what format.ts writes. It runs in browsers, so it cannot import that module, which needs Node.
import { expandedLengthMax, type References } from '@lockstep/contract/field-references';
import {
  describeMissingName,
  expandTemplate,
  formatReference,
  formatTemplate,
  markUrlText,
  parseTemplate,
  type Reference,
  type Template,
  unknownExpressionProblem,
} from '@lockstep/contract/reference-template';
import { toVariableName } from '../delivery/variables.ts';
import type { EditableSecret } from '../editable-secret.ts';
import { requireUnambiguousDopplerExport } from './doppler-export.ts';

export interface EnvFile {
  readonly variables: ReadonlyMap<string, string>;
  /** The variables in which a reference was replaced. */
  readonly expanded: readonly string[];
  /** The templates of those that can follow later changes. The others refer to a value that a later line replaces. */
  readonly references: References;
  /** The variables that keep a `$` which some loaders would replace, as in `pa$word`. */
  readonly ambiguous: readonly string[];
  /** The variables that keep `\n` as two characters, although some programs write a line end that way. */
  readonly unescaped: readonly string[];
  /** The names that a shell does not allow for a variable, such as `log.level`. */
  readonly renamed: readonly string[];
  /** The variables that more than one line sets. */
  readonly repeated: readonly string[];
  /** The numbers of the lines that have a name without `=`, and so set no variable. */
  readonly skippedLines: readonly number[];
}

/** Some values have a `${…}` or `$(…)` that the file alone cannot resolve. The message has a line for each. */
export class ExpansionError extends SyntaxError {
  readonly names: readonly string[];

  constructor(problems: ReadonlyMap<string, string>) {
    super([...problems].map(([name, problem]) => `${name} ${problem}`).join('\n'));
    this.names = [...problems.keys()];
  }
}

/**
 * Parses a `.env` file: `NAME=value` lines with optional `export`, comments, and quoted values that may span lines.
 * A repeated name keeps its last value.
 *
 * Outside single quotes and backticks, `${NAME}`, `${NAME:-default}` and `$NAME` refer to earlier lines, and never to
 * the environment. `\$` is a dollar sign. Double quotes also allow `\n`, `\r`, `\"`, `\\` and an escaped backtick.
 *
 * @param literalNames - The variables in which nothing is expanded.
 * @throws {ExpansionError} If a reference is undefined or has another form. No error quotes a value.
 * @throws {SyntaxError} With the number of the first malformed line, or for an ambiguous export of Doppler.
 */
export function parseEnvFile(content: string, literalNames: readonly string[] = []): EnvFile {
  const { lines, ...notes } = parseLines(content, literalNames);
  requireUnambiguousDopplerExport(lines);
  const lastIndexes = new Map(lines.map(({ name }, index) => [name, index]));
  const variables = new Map<string, string>();
  const expanded: string[] = [];
  const references = new Map<string, string>();
  const problems = new Map<string, string>();
  let remainingLength = expandedLengthMax;
  const findValue = (name: string): string | undefined => variables.get(name);

  for (const [index, { name, template: written, problem }] of lines.entries()) {
    if (problem !== undefined) problems.set(name, problem);
    if (written.references.length === 0) {
      variables.set(name, written.texts.join(''));
      continue;
    }
    const readLength = written.references.reduce((sum, one) => sum + (findValue(one.name)?.length ?? 0), 0);
    if (readLength > remainingLength) throw createTooLongError(name);
    const template = markUrlText(written, findValue);
    const expansion = expandTemplate(template, findValue, remainingLength);
    if (expansion.kind === 'too-long') throw createTooLongError(name);
    const unset = template.references.find((one) => one.fallback === undefined && !variables.has(one.name));
    if (unset !== undefined)
      problems.set(name, `refers to ${describeMissingName(unset.name)}, which no earlier line of the file sets`);
    else if (expansion.kind === 'refused') problems.set(name, expansion.problem);
    const value = expansion.kind === 'expanded' ? expansion.value : '';
    variables.set(name, value);
    // A refused line counts too, because its values were examined.
    remainingLength -= Math.max(value.length, readLength);
    if (lastIndexes.get(name) !== index) continue;
    expanded.push(name);
    if (template.references.every((one) => (lastIndexes.get(one.name) ?? -1) < index))
      references.set(name, formatTemplate(template));
  }

  if (problems.size > 0) throw new ExpansionError(problems);
  const renamed = [...variables.keys()].filter((name) => toVariableName(name, undefined) !== name);
  return { variables, expanded, references: Object.fromEntries(references), renamed, ...notes };
}

/**
 * Reports whether a file can stand for a secret's fields. Empty input, as from a failed pipeline, would erase the
 * secret. One word in base64 would become a field's name, which is not masked.
 */
export function hasValues({ variables }: EnvFile): boolean {
  return variables.size > 1 || [...variables.values()].some((value) => !/^=?$/.test(value));
}

function createTooLongError(name: string): SyntaxError {
  return new SyntaxError(`the references of ${name} expand to over 1 MiB`);
}

/**
 * Parses `.env` text that stands for a secret's fields, and expands nothing. Unlike in a file, `${NAME}` may refer to
 * any line. Throws as {@link parseEnvFile} does, and for a repeated name.
 */
export function parseEditedEnvFile(content: string): {
  readonly secret: EditableSecret<string>;
  readonly notes: readonly string[];
} {
  const { lines, ambiguous, repeated, skippedLines } = parseLines(content, []);
  const problems = new Map(lines.flatMap(({ name, problem }) => (problem === undefined ? [] : [[name, problem]])));
  if (problems.size > 0) throw new ExpansionError(problems);
  if (repeated.length > 0) throw new SyntaxError(`${repeated.join(', ')} must have only one line`);
  const fields = lines.map(({ name, template }) => {
    const isText = template.references.length === 0;
    return [name, isText ? template.texts.join('') : { $reference: formatTemplate(template) }] as const;
  });
  const notes = describeExpansion({
    expanded: [],
    references: {},
    ambiguous,
    unescaped: [],
    renamed: [],
    repeated,
    skippedLines,
  });
  return { secret: Object.fromEntries(fields), notes };
}

/** Returns the `.env` value that {@link parseEditedEnvFile} reads as `template`, or undefined if there is none. */
export function formatEnvTemplate(template: string): string | undefined {
  const parsed = parseTemplate(template);
  if (parsed === undefined || parsed.references.length === 0) return undefined;
  const pieces = parsed.texts.map(
    (text, at) => text.replace(/["$\\`]/g, '\\$&') + formatReference(parsed.references[at]).replace(/["\\`]/g, '\\$&'),
  );
  return `"${pieces.join('')}"`;
}

/** Returns the sentences that tell the user where the variables differ, or may differ, from the text of her file. */
export function describeExpansion(file: Omit<EnvFile, 'variables'>): readonly string[] {
  const { expanded, references, ambiguous, unescaped, renamed, repeated, skippedLines } = file;
  const { live = [], fixed = [] } = Object.groupBy(expanded, (name) =>
    Object.hasOwn(references, name) ? 'live' : 'fixed',
  );
  const notes: string[] = [];
  if (live.length > 0) notes.push(`Expanded the references in ${live.join(', ')}, which will follow later changes.`);
  if (fixed.length > 0)
    notes.push(`Expanded the references in ${fixed.join(', ')}, which will not follow later changes.`);
  if (ambiguous.length > 0)
    notes.push(
      `Kept the "$" in ${ambiguous.join(', ')}, which some .env loaders would replace. If that is right, single quotes avoid this note.`,
    );
  if (unescaped.length > 0)
    notes.push(
      `Kept "\\n" in ${unescaped.join(', ')} as two characters. If it stands for a line end, use double quotes or JSON.`,
    );
  if (renamed.length > 0) {
    const pairs = renamed.map((name) => `${name} as ${toVariableName(name, undefined)}`);
    notes.push(`Programs get ${pairs.join(', ')}, because shells drop variables with other names.`);
  }
  if (repeated.length > 0) notes.push(`Kept the last of several lines for ${repeated.join(', ')}.`);
  if (skippedLines.length > 0) notes.push(`Skipped the lines that have no "=": ${skippedLines.join(', ')}.`);
  return notes;
}

/** The loaders keep a backslash before a backtick. It is an escape here, because `quoteForShell` must write one. */
const escapeSequence = /\\["$\\`nr]/g;
const escapedCharacters: { readonly [sequence: string]: string } = { '\\n': '\n', '\\r': '\r' };
const replaceEscape = (sequence: string): string => escapedCharacters[sequence] ?? sequence.slice(1);
/** Matches a reference, or the start of an expression that some loader evaluates. */
const dollarExpression = /\$(?:\{\w+(?:\|\w+)?(?::-[^${}]*)?\}|[A-Za-z_]\w*|\$\{|[{($])/;
const tokenPatterns = {
  none: new RegExp(`\\\\\\$|${dollarExpression.source}`, 'g'),
  double: new RegExp(`${escapeSequence.source}|${dollarExpression.source}`, 'g'),
};

interface ParsedLines extends Pick<EnvFile, 'ambiguous' | 'unescaped' | 'repeated' | 'skippedLines'> {
  readonly lines: readonly {
    readonly name: string;
    readonly written: string;
    readonly template: Template;
    readonly problem: string | undefined;
  }[];
}

/** Splits each value into its text and its references. */
function parseLines(content: string, literalNames: readonly string[]): ParsedLines {
  const earlier = new Set<string>();
  const ambiguous = new Set<string>();
  const unescaped = new Set<string>();
  const repeated = new Set<string>();

  const { assignments, skippedLines } = parseAssignments(content);
  const lines = assignments.map(({ name, quote, text, written }) => {
    const unescape = (part: string): string =>
      quote === 'double' ? part.replace(escapeSequence, replaceEscape) : part;
    const isLiteral = quote === 'single' || literalNames.includes(name);
    const texts: string[] = [];
    const references: Reference[] = [];
    let problem: string | undefined;
    let piece = '';
    let offset = 0;
    for (const { 0: token, index } of isLiteral ? [] : text.matchAll(tokenPatterns[quote])) {
      const meaning = interpretToken(token.startsWith('$') ? unescape(token) : token, earlier);
      piece += text.slice(offset, index);
      offset = index + token.length;
      if (meaning.kind === 'ambiguous') ambiguous.add(name);
      if (meaning.kind === 'refused') problem = meaning.problem;
      if (meaning.kind === 'reference') {
        texts.push(piece);
        references.push(meaning.reference);
        piece = '';
      } else piece += meaning.kind === 'escape' ? replaceEscape(token) : token;
    }
    texts.push(piece + unescape(text.slice(offset)));
    if (quote !== 'double' && text.includes('\\n') && !windowsDrive.test(text)) unescaped.add(name);
    if (earlier.has(name)) repeated.add(name);
    earlier.add(name);
    return { name, written, template: { texts, references }, problem };
  });
  return { lines, ambiguous: [...ambiguous], unescaped: [...unescaped], repeated: [...repeated], skippedLines };
}

type TokenMeaning =
  | { readonly kind: 'reference'; readonly reference: Reference }
  | { readonly kind: 'escape' | 'ambiguous' }
  | { readonly kind: 'refused'; readonly problem: string };

/** @param earlier - The names of the earlier lines. */
function interpretToken(token: string, earlier: ReadonlySet<string>): TokenMeaning {
  if (token.startsWith('\\')) return { kind: 'escape' };
  if (token === '$(') return { kind: 'refused', problem: 'has a command, $(…), which is never run' };
  if (!token.includes('{')) {
    const reference = { name: token.slice(1), filter: undefined, fallback: undefined };
    return earlier.has(reference.name) ? { kind: 'reference', reference } : { kind: 'ambiguous' };
  }
  const reference = parseTemplate(token)?.references[0];
  return reference === undefined
    ? { kind: 'refused', problem: unknownExpressionProblem }
    : { kind: 'reference', reference };
}

interface Assignment {
  readonly name: string;
  /** Backticks count as single quotes. */
  readonly quote: 'none' | 'single' | 'double';
  /** The text between the quotes, with its escapes and references. */
  readonly text: string;
  /** All that follows `=`, with any quotes, blanks and comment. */
  readonly written: string;
}

// `[^\S\r\n]` is white space within a line. It includes the no-break spaces of text that was copied from a web page.
const ignoredLine = /[^\S\r\n]*(?:#[^\r\n]*)?(?:\r\n?|\n|$)/y;
const assignmentStart = /[^\S\r\n]*(?:export[ \t]+)?([\w.-]+)[^\S\r\n]*=/y;
/** Docker Compose takes such a variable from its environment. Other text may be the rest of a wrapped value. */
const nameWithoutValue = /[^\S\r\n]*(?:export[ \t]+)?[A-Z_][A-Z\d_]*[^\S\r\n]*(?:\r\n?|\n|$)/y;
/** Only dotenv quotes with backticks, so a backtick is an ordinary character unless a pair encloses the value. */
const quotedValue =
  /[^\S\r\n]*(?:'([^']*)'|`([^`]*)`(?=[^\S\r\n]*(?:[#\r\n]|$))|"([^"\\]*(?:(?:""\d?)?\\[^][^"\\]*)*)")/y;
/** `quoteForShell` writes `""` before some escapes. The group keeps an escaped quote from starting such a pair. */
const emptyQuotes = /(\\[^])|""/g;
const unquotedValue = /(?![^\S\r\n]*['"])[^\r\n]*/y;
const restOfLine = /[^\r\n]*/y;
/** A word processor or a chat program puts these in the place of straight quotes. */
const typographicQuotes = /^[“”„‘’‚].*["'“”‘’]$/s;
const windowsDrive = /^[A-Z]:\\/;

function parseAssignments(content: string): Pick<EnvFile, 'skippedLines'> & { assignments: readonly Assignment[] } {
  // A carriage return is part of a quoted value, unless all lines of the file end with one.
  const text = /(?<!\r)\n/.test(content) ? content : content.replaceAll(content.includes('\n') ? '\r\n' : '\r', '\n');
  const assignments: Assignment[] = [];
  const skippedLines: number[] = [];
  let line = 1;
  let offset = 0;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    const sticky = new RegExp(pattern);
    sticky.lastIndex = offset;
    const match = sticky.exec(text);
    offset += match?.[0].length ?? 0;
    line += match?.[0].match(/\r\n?|\n/g)?.length ?? 0;
    return match;
  };
  const fail = (problem: string): never => {
    throw new SyntaxError(`line ${line}: ${problem}`);
  };

  while (offset < text.length) {
    if (take(ignoredLine) !== null) continue;
    const startLine = line;
    if (take(nameWithoutValue) !== null) {
      skippedLines.push(startLine);
      continue;
    }
    const name = take(assignmentStart)?.[1] ?? fail('expected NAME=value');
    const quoted = take(quotedValue);
    if (quoted === null) {
      const unquoted = take(unquotedValue)?.[0] ?? fail('the quoted value has no closing quote');
      const value = unquoted.replace(/[ \t]#.*/s, '').trim();
      if (typographicQuotes.test(value))
        fail('the value is in typographic quotes; replace them with straight ones, or put straight ones around them');
      assignments.push({ name, quote: 'none', text: value, written: unquoted });
      continue;
    }
    const [enclosed, single, backticks, double] = quoted;
    if (double !== undefined && isMisreadPath(double))
      fail('the value looks like a Windows path, but \\n and \\r are line ends in double quotes; use single quotes');
    const rest = take(restOfLine)?.[0] ?? '';
    if (!isIgnorable(rest, enclosed.slice(-1)))
      fail(
        `text follows the closing quote${line === startLine ? '' : ` of the value that starts on line ${startLine}`}`,
      );
    const written = enclosed + rest;
    if (double === undefined) assignments.push({ name, quote: 'single', text: single ?? backticks ?? '', written });
    else assignments.push({ name, quote: 'double', text: double.replace(emptyQuotes, '$1'), written });
  }
  return { assignments, skippedLines };
}

/**
 * Reports whether the text after a closing quote is blank or a comment. In `'a'#b'`, it is the rest of a value whose
 * writer does not escape quotes, as Infisical's CLI does not.
 */
function isIgnorable(rest: string, quote: string): boolean {
  const comment = rest.trim();
  if (comment === '') return true;
  if (!comment.startsWith('#')) return false;
  if (!comment.endsWith(quote)) return true;
  const hasPairedQuotes = comment.split(quote).length % 2 === 1;
  return hasPairedQuotes && !rest.startsWith('#');
}

/** Reports whether text in double quotes starts with a drive, and has the escape of a line end, as `C:\new` does. */
function isMisreadPath(text: string): boolean {
  return (
    windowsDrive.test(text) && text.match(escapeSequence)?.some((one) => Object.hasOwn(escapedCharacters, one)) === true
  );
}
