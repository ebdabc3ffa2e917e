/** Storage key prefix of database connection records. */
export const connectionStoragePrefix = 'connection/';
/** Storage key prefix of deleted connections that still have leases. Each key also identifies an expiry job. */
export const deletedConnectionStoragePrefix = 'deleted-connection/';
export const roleStoragePrefix = 'role/';
export const staticRoleStoragePrefix = 'static-role/';
/** Key prefix of the scheduled jobs that scan for accounts without a lease. No values are stored under it. */
export const orphanedAccountScanJobPrefix = 'sweep/';

/**
 * Returns the job key of a one-time scan for accounts that have no lease. Scans of the same connection at the same time
 * `atMs` share one job.
 */
export function orphanedAccountScanJobKey(connection: string, atMs: number): string {
  return `${orphanedAccountScanJobPrefix}${connection}/${atMs}`;
}

export function getConnectionNameFromJobKey(key: string): string {
  return key.split('/')[1] ?? '';
}

export { usernameHmacSecretStorageKey } from '@lockstep/username-template/keys';

/**
 * Returns the storage key that marks a username as leased. It does not include the connection's name, because several
 * connections may point to the same database server.
 */
export function leasedUserStorageKey(username: string): string {
  return `user/${username}`;
}

/** Returns a connection's storage key, which also identifies its scheduled root password rotation. */
export function connectionStorageKey(name: string): string {
  return `${connectionStoragePrefix}${name}`;
}

export function roleStorageKey(name: string): string {
  return `${roleStoragePrefix}${name}`;
}

/** Returns a static role's storage key, which also identifies its scheduled rotation. */
export function staticRoleStorageKey(name: string): string {
  return `${staticRoleStoragePrefix}${name}`;
}

/** Returns the storage key of the number of leases on a connection. */
export function leaseCountStorageKey(connection: string): string {
  return `lease-count/${connection}`;
}

/** Returns the storage key that marks a user as included in its connection's lease count. */
export function countedUserMarkerStorageKey(username: string): string {
  return `counted-user/${username}`;
}

/**
 * Returns the storage key of a marker that changes whenever a static role with this username is written. Usernames
 * share 256 markers, so no marker ever needs to be deleted.
 */
export function accountMarkerStorageKey(username: string): string {
  return `account-marker/${Buffer.from(username).reduce((sum, byte) => (31 * sum + byte) % 256, 0)}`;
}
