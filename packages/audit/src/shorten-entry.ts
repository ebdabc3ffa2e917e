import { shortenedTextLengths } from './limits.ts';

/** The members that can be large, and that say neither who sent a request nor what it did. */
const detailNames: ReadonlySet<string> = new Set([
  'data',
  'enforcements',
  'headers',
  'identity_policies',
  'metadata',
  'policies',
  'token_policies',
  'warnings',
]);

/**
 * Shortens an entry for a device that cannot take all of it. The result has the caller, the operation, the path and the
 * outcome, and the member `"shortened":true`. Texts are truncated only if the entry does not fit otherwise.
 *
 * @param members - JSON content, without the outer braces. The result has the same form.
 */
export function shortenEntry(members: string, bytesMax: number): string {
  const entry: unknown = JSON.parse(`{${members},"shortened":true}`);
  for (const lengthMax of shortenedTextLengths) {
    const shortened = serialize(entry, detailNames, lengthMax);
    if (Buffer.byteLength(shortened) <= bytesMax) return shortened;
  }
  // The reads of a delivery are the only list that is left.
  return serialize(entry, new Set([...detailNames, 'reads']), Math.min(...shortenedTextLengths));
}

function serialize(entry: unknown, omittedNames: ReadonlySet<string>, lengthMax: number): string {
  const json = JSON.stringify(entry, (name, value: unknown) => {
    if (omittedNames.has(name)) return undefined;
    return typeof value === 'string' && value.length > lengthMax ? `${value.slice(0, lengthMax)}…` : value;
  });
  return json.slice(1, -1);
}
