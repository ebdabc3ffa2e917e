import { findPrefixMatches } from './search-text.ts';
import { truncationMarker } from './truncate-text.ts';

const marker = '[secret]';
/**
 * Secrets of at least this length are redacted wherever they occur. Shorter secrets are redacted only as whole words,
 * because they could occur by chance inside ordinary words.
 */
const distinctiveLengthMin = 10;
const alphanumeric = /[a-z0-9]/i;
/** Characters of another system's text that are kept by default. */
const textLengthMax = 4096;
/** Maximum number and total length of the secrets of one call. Each has up to 19 forms to search for. */
const secretLimits = { count: 128, length: 65_536 } as const;
/**
 * The length that is masked before a truncation is a multiple of this, so that it does not reveal a secret's length.
 */
const maskedLengthStep = 128;

/**
 * Replaces known secrets in text from another system with `[secret]`. Matching ignores case and covers escaped, base64
 * and hexadecimal forms. It runs in linear time. If `truncateText` has truncated the text, the end is masked
 * too, whatever it contains.
 *
 * Prefixes do not match. Otherwise a client that can get its input echoed could guess a stored secret one character at
 * a time.
 *
 * @param secrets - Values other than non-empty strings are skipped.
 * @param lengthMax - Characters of `text` to keep. A secret that starts within them is replaced completely.
 * @returns A fixed text if the secrets are too many or too long to search for.
 * @example
 * redact('bad password hunter2', ['hunter2']); // 'bad password [secret]'
 */
export function redact(text: string, secrets: readonly unknown[], lengthMax: number = textLengthMax): string {
  const known = [...new Set(secrets)].filter((secret) => typeof secret === 'string').filter((secret) => secret !== '');
  if (known.length > secretLimits.count || known.reduce((sum, { length }) => sum + length, 0) > secretLimits.length)
    return 'the text is withheld, because the secrets to redact from it are too many or too long';
  const forms = [...new Set([...new Set(known.flatMap(listEncodings))].map(foldCase))];
  // A second truncation can leave a part of the first one's marker.
  const longest = Math.max(0, ...forms.map(({ length }) => length + truncationMarker.length));
  const margin = Math.ceil(longest / maskedLengthStep) * maskedLengthStep;
  const folded = foldCase(text.slice(0, lengthMax + margin));
  const redacted = maskRanges(text.slice(0, lengthMax), (mask) => {
    for (const form of forms)
      findPrefixMatches(form, folded.slice(0, lengthMax + form.length), form.length, (start, end) => {
        if (form.length >= distinctiveLengthMin || !alphanumeric.test(folded.charAt(start - 1) + folded.charAt(end)))
          mask(start, end);
      });
    findPrefixMatches(truncationMarker, folded, truncationMarker.length, (at) => mask(Math.max(0, at - margin), at));
  });
  return text.length > lengthMax ? redacted.toWellFormed() + truncationMarker : redacted;
}

/**
 * Replaces each secret, and each of its prefixes that has at least `lengthMin` characters, in linear time. Matching
 * covers escaped forms. Use it only for secrets that a client cannot guess repeatedly; see {@link redact}.
 */
export function redactPrefixes(text: string, secrets: readonly string[], lengthMin: number): string {
  return maskRanges(text, (mask) => {
    for (const form of new Set(secrets.flatMap(listEscapedFormsOfSecret)))
      findPrefixMatches(form, text, Math.min(form.length, lengthMin), mask);
  });
}

/**
 * Removes secrets from an error by modifying it in place. Also deletes the error's `cause`, which could contain an
 * entire request.
 */
export function redactError(error: unknown, secrets: readonly unknown[]): unknown {
  if (!(error instanceof Error)) return error;
  // Use `defineProperty`, because the `message` of a DOMException is read-only.
  for (const property of ['stack', 'message'] as const)
    Reflect.defineProperty(error, property, { value: redact(error[property] ?? '', secrets), configurable: true });
  Reflect.deleteProperty(error, 'cause');
  return error;
}

function listEncodings(secret: string): readonly string[] {
  return [
    ...listEscapedFormsOfSecret(secret),
    Buffer.from(secret).toString('base64').replaceAll('=', ''),
    Buffer.from(secret).toString('base64url'),
    toHex(secret),
  ];
}

/**
 * Returns the forms in which a secret may appear: unescaped, and escaped for SQL, JSON and URLs. Includes the escaping
 * styles of Go, in which many plugins are written.
 */
function listEscapedFormsOfSecret(secret: string): readonly string[] {
  const escaped = [secret, secret.replaceAll('\\', '\\\\')];
  const sql = escaped.flatMap((text) => ["'", '"', '`'].map((quote) => text.replaceAll(quote, quote + quote)));
  const json = JSON.stringify(secret).slice(1, -1);
  const url = encodeURIComponent(secret.toWellFormed());
  const strictUrl = url.replace(/[!'()*]/g, (character) => `%${toHex(character)}`);
  return [
    ...escaped,
    ...sql,
    json,
    json.replace(/[<>&]/g, (character) => `\\u00${toHex(character)}`),
    url,
    strictUrl,
    // Go's query, path segment and userinfo escaping.
    strictUrl.replaceAll('%20', '+'),
    strictUrl.replace(/%(?:24|26|2B|3A|3D|40)/g, decodeURIComponent),
    strictUrl.replace(/%(?:24|26|2B|2C|3B|3D)/g, decodeURIComponent),
    new URLSearchParams({ '': secret }).toString().slice(1),
  ];
}

/** Replaces the ranges that `find` reports with the marker. Overlapping ranges share one. */
function maskRanges(text: string, find: (mask: (start: number, end: number) => void) => void): string {
  const ends = new Uint32Array(text.length);
  find((start, end) => {
    if (start < text.length) ends[start] = Math.max(ends[start] ?? 0, end);
  });
  let masked = '';
  let position = 0;
  for (const [start, end] of ends.entries()) {
    if (end <= start) continue;
    if (start >= position) masked += `${text.slice(position, start)}${marker}`;
    position = Math.max(position, end);
  }
  return masked + text.slice(position);
}

/**
 * Lowercases text while preserving its length. Two characters need special handling: U+0130 becomes longer in lower
 * case, and Greek sigma has two lower-case forms.
 */
function foldCase(text: string): string {
  return text.replaceAll('\u0130', 'i').toLowerCase().replaceAll('\u03c2', '\u03c3');
}

function toHex(text: string): string {
  return Buffer.from(text).toString('hex');
}
