/** Matches every number that a double might round: 16 or more digits, or a three-digit exponent. */
const longNumber = /[:,[]-?(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})/;

/**
 * Parses a response body. A number with too many digits for a double, such as a 64-bit id in a secret, becomes a
 * `JSON.rawJSON` object. Its `rawJSON` property has the digits, and writing it back stores the same number.
 */
export function parseResponseJson(text: string): unknown {
  if (!longNumber.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_key, value: unknown, context?: { readonly source?: string }) => {
    const source = context?.source;
    return typeof value === 'number' &&
      source !== undefined &&
      source !== String(value) &&
      longNumber.test(`:${source}`)
      ? (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(source)
      : value;
  });
}
