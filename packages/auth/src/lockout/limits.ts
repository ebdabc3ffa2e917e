/** Maximum failure records scanned when listing locked users. A mount under attack can have thousands. */
export const lockedUsersMax = 10_000;
