/** Returns `pki` for `pki/tune`, or undefined if the path does not end in `/tune`. */
export function tunePath(at: string): string | undefined {
  return at.endsWith('/tune') ? at.slice(0, -'/tune'.length) : undefined;
}
