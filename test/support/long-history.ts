/** Returns the body of a KV import that creates a secret with `count` versions. */
export function buildLongHistory(count = 1_000, value = 'b'): { readonly [name: string]: unknown } {
  const time = '2020-01-01T00:00:00Z';
  const versions = Array.from({ length: count }, (_, at) => [at + 1, { created_time: time, data: { a: value } }]);
  return { created_time: time, updated_time: time, versions: Object.fromEntries(versions) };
}
