// Storage keys of ACME records.
export const acmeConfigKey = 'config/acme';
export const eabStorageKey = (id: string): string => `${eabStoragePrefix}${id}`;
export const eabStoragePrefix = 'acme/eab/';
export const accountStorageKey = (id: string): string => `${accountPrefix}${id}`;
export const accountPrefix = 'acme/account/';
/** Returns the storage key that holds the creation time of the account's most recently finalized order. */
export const accountLastUsedStorageKey = (id: string): string => `acme/used/${id}`;
/** Returns the storage key that maps a JWK thumbprint to its account ID. */
export const jwkThumbprintIndexKey = (thumbprint: string): string => `${thumbprintPrefix}${thumbprint}`;
export const thumbprintPrefix = 'acme/thumbprint/';
/** Returns an order's storage key, which also identifies the scheduled job that deletes the order. */
export const orderKey = (id: string): string => `${orderPrefix}${id}`;
export const orderPrefix = 'acme/order/';
export const ordersByAccountIndexKey = (accountId: string, id: string): string =>
  `${ordersByAccountPrefix(accountId)}${id}`;
export const ordersByAccountPrefix = (accountId: string): string => `${accountOrdersPrefix}${accountId}/`;
export const accountOrdersPrefix = 'acme/orders-of/';
/** Returns an authorization's storage key, which also identifies the scheduled job that validates its challenge. */
export const authorizationStorageKey = (id: string): string => `${authorizationPrefix}${id}`;
export const authorizationPrefix = 'acme/authorization/';
/** Returns the storage key that maps a certificate's serial number to the ID of the account that ordered it. */
export const certificateOwnerStorageKey = (serial: string): string => `acme/orderer/${serial}`;
/** Returns the key of a scheduled cleanup job. The job deletes used nonces that expire in the given hour. */
export const nonceCleanupJobKey = (hour: number): string => `acme/nonces/${hour}`;
export const usedNonceStoragePrefix = (hour: number): string => `acme/nonce/${hour}/`;
export const usedNonceStorageKey = (hour: number, nonce: string): string => `${usedNonceStoragePrefix(hour)}${nonce}`;
