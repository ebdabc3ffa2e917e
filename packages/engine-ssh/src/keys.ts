// Storage keys of an SSH mount. Names come last in each key, so their characters cannot make a key ambiguous.

/** Storage key of the record that holds all issuers and the default issuer's ID. */
export const issuersStorageKey = 'issuers';
export const zeroAddressRolesKey = 'zero-address';

export const rolePrefix = 'role/';

export function roleKey(name: string): string {
  return `${rolePrefix}${name}`;
}

/** Returns the storage key of a one-time password, given the password's hash. */
export function otpStorageKey(hash: string): string {
  return `password/${hash}`;
}
