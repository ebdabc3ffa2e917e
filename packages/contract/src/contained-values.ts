// Decides where a field contains the value of another: as the whole field, as a part of its text, or as the password of
// a URL or connection string, with that syntax's escapes. The searches within a secret and between secrets share it.
import type { TextFinder } from './base/find-texts.ts';

/** A longer value counts only as a whole field. This keeps the index small when a key or a certificate changes. */
export const embeddedValueLengthMax = 1024;
/** Maximum length of a password within a URL or a connection string, as it is written there. */
const passwordLengthMax = 256;
/** Maximum number of `@` at which the password of a URL may end. One that is not encoded can contain some. */
const passwordEndsMax = 4;

/** A part of a field's text, and the value for which it stands. */
export interface Span {
  readonly start: number;
  readonly end: number;
  readonly value: string;
}

/** The text before and after an old value, in a new value that contains it. */
export interface Extension {
  readonly prefix: string;
  readonly suffix: string;
}

/**
 * Lists the parts of a text that are copies if some field has their value.
 *
 * @param lengthMin - The length from which the whole text counts.
 * @param findEmbedded - Finds the values that count anywhere in a text.
 */
export function listValueSpans(text: string, lengthMin: number, findEmbedded: TextFinder): readonly Span[] {
  return [
    ...(text.length >= lengthMin ? [{ start: 0, end: text.length, value: text }] : []),
    ...listPasswords(text),
    ...findEmbedded(text).map(({ start, text: value }) => ({ start, end: start + value.length, value })),
  ];
}

/** Reports whether a field has the new value already, as `https://example.com/v2/login` may have. */
export function isWithinNewValue(
  text: string,
  { start, end }: Omit<Span, 'value'>,
  extension: Extension | undefined,
): boolean {
  return extension !== undefined && text.endsWith(extension.prefix, start) && text.startsWith(extension.suffix, end);
}

/** Returns undefined unless the new value contains the old one. */
export function findExtension(oldValue: string, newValue: string): Extension | undefined {
  const at = newValue.length <= embeddedValueLengthMax ? newValue.indexOf(oldValue) : -1;
  return at === -1 ? undefined : { prefix: newValue.slice(0, at), suffix: newValue.slice(at + oldValue.length) };
}

/** Lists each text that could be the password of a URL, a DSN such as `user:password@tcp(db)`, or a setting. */
export function listPasswords(text: string): readonly Span[] {
  const spans: Span[] = [];
  const add = (start: number, written: string, value = written): void => {
    spans.push({ start, end: start + written.length, value });
    if (value.includes('%')) spans.push({ start, end: start + written.length, value: decodePercents(value) });
  };
  for (const match of text.matchAll(/(?:\/\/|^(?!mailto:))[^\s:/]*:(?!\/\/)/g)) {
    const start = match.index + match[0].length;
    const parts = text.slice(start, start + passwordLengthMax + 1).split('@', passwordEndsMax + 1);
    for (let count = 1; count < parts.length; count++) add(start, parts.slice(0, count).join('@'));
  }
  for (const match of text.matchAll(/(?:password|passwd|pwd) *= */gi)) {
    const start = match.index + match[0].length;
    const rest = text.slice(start, start + passwordLengthMax);
    const enclosed = /^(?:"(?:[^"]|"")*"|'(?:[^'\\]|''|\\.)*'|\{(?:[^}]|\}\})*\})/.exec(rest)?.[0].slice(1, -1);
    if (enclosed !== undefined) {
      add(start + 1, enclosed);
      add(start + 1, enclosed, enclosed.replace(/(["'}])\1|\\(['\\])/g, '$1$2'));
    }
    for (const separator of [/;/, /\s/, /[&,]/]) add(start, (rest.split(separator, 1)[0] ?? '').trimEnd());
  }
  return spans;
}

function decodePercents(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
