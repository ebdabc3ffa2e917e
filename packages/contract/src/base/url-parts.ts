// Keeps a value that is inserted into a URL from changing the URL's structure (RFC 3986, section 3).
import { gap, joinWithGaps } from '../text-gaps.ts';

/**
 * Where a value lands. `credential` is the user or the password, and `userinfo` is a user without a password.
 * `file path` is the path of a URL without a host. `parameter` is the value of a query parameter, or the fragment.
 * `bracketed host` is between the brackets of an IPv6 address.
 */
export type UrlPart =
  | 'scheme'
  | 'credential'
  | 'userinfo'
  | 'host'
  | 'bracketed host'
  | 'path'
  | 'file path'
  | 'parameter name'
  | 'parameter';

/** A semicolon starts the properties of a connection string, which are not percent-encoded. */
const urlSeparator = /[\s"'<>;]|,(?=[a-z][\w+.-]*:\/\/)/i;

/**
 * Returns the part of each gap between `texts`, or undefined for a gap outside any URL. Only the texts decide it, so an
 * inserted value cannot change it.
 */
export function listUrlParts(texts: readonly string[]): readonly (UrlPart | undefined)[] {
  const parts: (UrlPart | undefined)[] = [];
  for (const word of joinWithGaps(texts).split(urlSeparator)) {
    if (!word.includes(gap)) continue;
    for (const { text, part } of splitUrl(word))
      for (let at = text.indexOf(gap); at >= 0; at = text.indexOf(gap, at + 1)) parts.push(part);
  }
  return parts;
}

/** Reports whether `texts`, with a value in each gap between them, are one URL and nothing else. */
export function isWholeUrl(texts: readonly string[]): boolean {
  // JDBC puts `jdbc:` before the scheme. An authority with `;` belongs to a list of properties.
  return /^\s*[a-z\0][\w+.:\0-]*:\/\/[^\s;/?#]*(?:[/?#]\S*)?\s*$/i.test(joinWithGaps(texts));
}

/**
 * Returns the text that stands for `value` in a URL, or undefined if the value has two possible meanings there.
 *
 * @throws {URIError} If the value must be encoded, and is not valid Unicode.
 */
export function encodeForUrl(value: string, part: UrlPart): string | undefined {
  if (fillsSeveralParts(value, part)) return undefined;
  switch (part) {
    case 'scheme':
      return value;
    case 'credential':
      return looksEncoded(value, /[/?@]/) ? undefined : encodeUrlComponent(value);
    case 'userinfo':
      return value.includes(':') ? undefined : encodeForUrl(value, 'credential');
    // A value may supply a port, or a list of hosts.
    case 'host':
    case 'bracketed host':
      return /[\s/?#@\\;]/.test(value) ? undefined : value;
    // A segment may have these delimiters, and escapes.
    case 'path':
      return /[?#]/.test(value)
        ? undefined
        : value.replace(/[^\w.~!$&'()*+,;=:@%-]+|%(?![\da-f]{2})/gi, encodeURIComponent);
    // Not every program decodes the name of a file.
    case 'file path':
      return /[?#\r\n]/.test(value) ? undefined : value;
    // Programs that do not decode a parameter still get a file's name or a list. libpq misreads a plain `=` or `@`.
    case 'parameter name':
    case 'parameter':
      return looksEncoded(value) ? undefined : value.replace(/[^/:,]+/g, encodeUrlComponent);
    default:
      return part satisfies never;
  }
}

/**
 * Describes an IPv6 address that would have no brackets in a URL, or two pairs. The brackets are not added, because
 * `2001:db8::1:80` can be an address with or without a port.
 */
export function findBracketProblem(value: string, part: UrlPart): string | undefined {
  if (part === 'bracketed host' && /[[\]]/.test(value)) return "has its own brackets: remove the URL's brackets";
  const isBareAddress = (host: string): boolean => /^[\da-f]*:[\da-f]*:/i.test(host);
  if (part === 'host' && value.split(',').some(isBareAddress))
    return 'is an IPv6 address: enclose it in brackets, in the value or in the URL';
  return undefined;
}

/** Reports whether `value` reads as several parts of a URL, such as a path with two segments. */
export function fillsSeveralParts(value: string, part: UrlPart): boolean {
  if (part === 'scheme') return /[^\w+.:-]/.test(value);
  if (part === 'host') return /[/\\]/.test(value) && !/[\s?#@]/.test(value);
  if (part === 'path') return /\/|^\.\.?$/.test(value) && !/[?#\r\n]/.test(value);
  return part === 'parameter name' && /[&=]/.test(value);
}

/**
 * Escapes all but the unreserved characters of RFC 3986.
 *
 * @throws {URIError} If the text is not valid Unicode.
 */
export function encodeUrlComponent(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`);
}

/**
 * `p%40ss` may be a password, or the encoded form of `p@ss`. A value is not URL text if it has a character that a query
 * cannot have, or one that matches `forbidden`.
 */
function looksEncoded(value: string, forbidden?: RegExp): boolean {
  const rest = value.replace(/%[\da-f]{2}/gi, '');
  return rest !== value && !/[^\w.~!$&'()*+,;=:/?@-]/.test(rest) && forbidden?.test(rest) !== true;
}

interface Piece {
  readonly text: string;
  readonly part: UrlPart | undefined;
}

function splitUrl(word: string): readonly Piece[] {
  const [resource, fragment] = splitBefore(word, /#/);
  const [head, query] = splitBefore(resource, /\?/);
  const [scheme, hierarchy] = splitBefore(head, /:\/\//);
  // In `${BASE}/a?key=${KEY}`, the first value supplies the scheme.
  if (hierarchy === '' && (query === '' || !word.startsWith(gap))) return [{ text: word, part: undefined }];
  const [authority, path] = splitBefore(hierarchy.slice('://'.length), /\//);
  const userinfo = authority.slice(0, authority.lastIndexOf('@') + 1);
  const pieces: Piece[] = [
    { text: scheme, part: hierarchy !== '' && /^[\w+.:\0-]*$/.test(scheme) ? 'scheme' : undefined },
    { text: userinfo, part: userinfo.includes(':') ? 'credential' : 'userinfo' },
    ...splitHosts(authority.slice(userinfo.length)),
    { text: path, part: authority === '' ? 'file path' : 'path' },
  ];
  for (const parameter of query.split('&')) {
    const [name, value] = splitBefore(parameter, /=/);
    pieces.push({ text: name, part: 'parameter name' }, { text: value, part: 'parameter' });
  }
  pieces.push({ text: fragment, part: 'parameter' });
  return pieces;
}

function splitHosts(hosts: string): readonly Piece[] {
  return hosts.split(/(?=[[\]])/).map((text) => ({ text, part: text.startsWith('[') ? 'bracketed host' : 'host' }));
}

function splitBefore(text: string, separator: RegExp): readonly [string, string] {
  const at = text.search(separator);
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at)];
}
