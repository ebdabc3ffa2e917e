const marker = '[secret]';
/**
 * Secrets of at least this length are redacted wherever they occur. Shorter secrets are redacted only as whole words,
 * because they could occur by chance inside ordinary words.
 */
const distinctiveLengthMin = 10;
const alphanumeric = /[a-z0-9]/i;

/**
 * Replaces known secrets in text from another system with `[secret]`. Matching ignores case and covers escaped, base64
 * and hexadecimal forms. Call it before truncating the text.
 *
 * Prefixes do not match. Otherwise a client that can get its input echoed could guess a stored secret one character at
 * a time.
 *
 * @param secrets - Values other than non-empty strings are skipped.
 * @example
 * redact('bad password hunter2', ['hunter2']); // 'bad password [secret]'
 */
export function redact(text: string, secrets: readonly unknown[]): string {
  const folded = foldCase(text);
  const forms = secrets.flatMap((secret) => (typeof secret === 'string' && secret !== '' ? listEncodings(secret) : []));
  const matches = [...new Set(forms.map(foldCase))].flatMap((form) => [...findMatches(folded, form)]);
  let redacted = '';
  let position = 0;
  for (const { start, end } of matches.toSorted((one, other) => one.start - other.start)) {
    if (start >= position) redacted += `${text.slice(position, start)}${marker}`;
    position = Math.max(position, end);
  }
  return redacted + text.slice(position);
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
export function listEscapedFormsOfSecret(secret: string): readonly string[] {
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

function* findMatches(text: string, form: string): Generator<{ readonly start: number; readonly end: number }> {
  for (let start = text.indexOf(form); start >= 0; start = text.indexOf(form, start + form.length)) {
    const end = start + form.length;
    if (form.length >= distinctiveLengthMin || !alphanumeric.test(text.charAt(start - 1) + text.charAt(end)))
      yield { start, end };
  }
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
