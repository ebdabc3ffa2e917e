/** Returns `pki` for `pki/tune`, or undefined if the path does not end in `/tune`. */
export function stripTuneSuffix(path: string): string | undefined {
  return path.endsWith('/tune') ? path.slice(0, -'/tune'.length) : undefined;
}
