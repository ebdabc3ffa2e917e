/**
 * Ends the name of each IAM user and role session that is issued under an access grant. The AWS auth method refuses such a
 * principal, because its token would outlast the grant. Unlike a record, a name reaches every namespace and survives a restore.
 */
export const temporaryNameSuffix = '@temporary';
