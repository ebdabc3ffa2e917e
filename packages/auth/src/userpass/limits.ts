/** Maximum password size. bcrypt ignores bytes after the first 72, and Vault rejects longer passwords. */
export const passwordBytesMax = 72;

/** A password in a login may be followed by a line end. */
export const presentedPasswordBytesMax: number = passwordBytesMax + '\r\n'.length;
