/** The workspace code that the CLI package may contain, by path below `packages/`. */
const clientCode: readonly RegExp[] = [
  /^(agent|audit|cli|client|contract|database-connection|importer|net|platform|policy|reports|service|spiffe|x509|yaml)\//,
  // The `snapshot` commands store and read snapshot files. `debug` also needs the tar encoder.
  /^server\/src\/disk\/limits\.ts$/,
  /^aws-api\/src\/(client-config|limits)\.ts$/,
  /^storage\/src\/(snapshot-archive\/|(limits|snapshot-file|state-records|tar)\.ts$)/,
  /^core\/src\/raft\/(bytes|member-list-codec)\.ts$/,
  // `snapshot restore -verify` decrypts a file with key shares. The auto-unseal seals are in folders of their own.
  /^seal\/src\/(shamir\/)?[^/]+$/,
];

/** Reports whether a repository path is code that only the server archive has. */
export function isServerCode(path: string): boolean {
  return path.startsWith('packages/') && !clientCode.some((pattern) => pattern.test(path.slice('packages/'.length)));
}
