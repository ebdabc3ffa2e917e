/** The workspace code that the CLI package may contain. The `debug` command needs the tar encoder, which has no imports. */
const clientCode =
  /^packages\/((agent|audit|cli|client|contract|importer|net|policy|spiffe|x509|yaml)\/|storage\/src\/tar\.ts$)/;

/** Reports whether a repository path is code that only the server archive has. */
export function isServerCode(path: string): boolean {
  return path.startsWith('packages/') && !clientCode.test(path);
}
