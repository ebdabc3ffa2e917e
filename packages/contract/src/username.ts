/** Matches a userpass username: a name that Vault accepts, or a mail address. Neither needs escaping in a path. */
export const usernamePattern: RegExp = /^\w(?:[\w.-]*\w|[\w.+-]*@\w(?:[\w.-]*\w)?)?$/;

/** Describes {@link usernamePattern}, after the name of a field. */
export const usernameRule: string =
  'must be a mail address, or ascii letters, digits, "_", "-" and ".", and must not start or end with "-" or "."';
