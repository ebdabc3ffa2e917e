/**
 * Returns the value at a dotted path of a response body, such as `auth.client_token`, or undefined if there is none.
 */
export function getAt(body: unknown, path: string): unknown {
  return path.split('.').reduce<unknown>((value, name) => (value as { [name: string]: unknown } | null)?.[name], body);
}
