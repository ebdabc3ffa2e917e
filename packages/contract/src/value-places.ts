// Keeps an inserted value from changing the structure of a URL or a connection string. References between KV fields and
// the agent's templates both follow these rules.
import { escapeForSetting, listSettingPlaces, type SettingPlace } from './connection-string-values.ts';
import type { Insertion } from './text-gaps.ts';
import { encodeForUrl, findBracketProblem, isWholeUrl, listUrlParts, type UrlPart } from './base/url-parts.ts';

/** Where a value lands. A setting's value can be a URL, so both members can be set. */
export interface ValuePlace {
  readonly urlPart: UrlPart | undefined;
  readonly setting: SettingPlace | undefined;
}

/**
 * Returns the place of each gap between `texts`, or undefined for a gap that takes any value unchanged.
 *
 * @param urls - Whether a URL within a longer text counts.
 */
export function listValuePlaces(
  texts: readonly string[],
  urls: 'anywhere' | 'whole text',
): readonly (ValuePlace | undefined)[] {
  const urlParts = urls === 'anywhere' || isWholeUrl(texts) ? listUrlParts(texts) : [];
  const settings = listSettingPlaces(texts);
  return texts.slice(1).map((_text, at) => {
    const urlPart = urlParts[at];
    const setting = settings[at];
    return (urlPart ?? setting) === undefined ? undefined : { urlPart, setting };
  });
}

/**
 * Returns the text that stands for `value` at its place.
 *
 * @throws {URIError} If the value must be percent-encoded, and is not valid Unicode.
 */
export function encodeForPlace(value: string, { urlPart, setting }: ValuePlace): Insertion {
  const text = urlPart === undefined ? value : encodeForUrl(value, urlPart);
  if (text === undefined) return { kind: 'ambiguous' };
  const problem = urlPart === undefined ? undefined : findBracketProblem(text, urlPart);
  if (problem !== undefined) return { kind: 'refused', within: 'a URL', problem };
  return setting === undefined ? { kind: 'text', text } : escapeForSetting(text, setting);
}
