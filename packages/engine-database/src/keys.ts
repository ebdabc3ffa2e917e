/** State key prefixes of a database mount. Dynamic and static roles share one set of names. */
export const connectionPrefix = 'connection/';
export const rolePrefix = 'role/';
export const staticRolePrefix = 'static-role/';
/** Prefix of the timer keys for orphan sweeps. No values are stored under it. */
export const sweepPrefix = 'sweep/';

/** Returns the timer key of an additional orphan sweep. Early revocations with the same `atMs` share one sweep. */
export function extraSweepKey(connection: string, atMs: number): string {
  return `${sweepPrefix}${connection}/${atMs}`;
}

export function parseSweepConnectionName(key: string): string {
  return key.split('/')[1] ?? '';
}

/** State key of the HMAC secret for ownership marks in usernames. */
export const ownershipMarkKey = 'mark';

/**
 * Returns the state key of a leased username. It omits the connection, because several connections may share a server.
 */
export function userKey(username: string): string {
  return `user/${username}`;
}

/** Returns a connection's state key, which is also the timer key for its root rotation. */
export function connectionKey(name: string): string {
  return `${connectionPrefix}${name}`;
}

export function roleKey(name: string): string {
  return `${rolePrefix}${name}`;
}

/** Returns a static role's state key, which is also the timer key for its rotation. */
export function staticRoleKey(name: string): string {
  return `${staticRolePrefix}${name}`;
}
