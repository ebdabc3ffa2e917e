/** Path parameters that select an ACME directory. Without either, the mount's default directory is used. */
export interface DirectoryPathParams {
  readonly issuer_ref?: string;
  readonly role?: string;
}

/** Returns the directory's path relative to the mount, without a trailing slash. */
export function buildDirectoryPath({ issuer_ref, role }: DirectoryPathParams): string {
  const issuer = issuer_ref === undefined ? '' : `issuer/${issuer_ref}/`;
  return `${issuer}${role === undefined ? '' : `roles/${role}/`}acme`;
}
