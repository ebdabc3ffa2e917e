// The part of the mount's keyspace that is ACME's.
export const acmeConfigKey = 'config/acme';
export const bindingKey = (id: string): string => `${bindingPrefix}${id}`;
export const bindingPrefix = 'acme/eab/';
export const accountKey = (id: string): string => `${accountPrefix}${id}`;
export const accountPrefix = 'acme/account/';
/** When the newest order was made that has a certificate. */
export const accountUsedKey = (id: string): string => `acme/used/${id}`;
/** The value is the account's id. */
export const thumbprintKey = (thumbprint: string): string => `${thumbprintPrefix}${thumbprint}`;
export const thumbprintPrefix = 'acme/thumbprint/';
/** Due once the order is of no more use. */
export const orderKey = (id: string): string => `${orderPrefix}${id}`;
export const orderPrefix = 'acme/order/';
export const orderOfAccountKey = (accountId: string, id: string): string => `${ordersOfAccount(accountId)}${id}`;
export const ordersOfAccount = (accountId: string): string => `${accountOrdersPrefix}${accountId}/`;
export const accountOrdersPrefix = 'acme/orders-of/';
/** Due while its challenge is to be looked at. */
export const authorizationKey = (id: string): string => `${authorizationPrefix}${id}`;
export const authorizationPrefix = 'acme/authorization/';
/** The value is the id of the account that ordered the certificate. */
export const ordererKey = (serial: string): string => `acme/orderer/${serial}`;
/** Spent nonces, by the hour in which they end. The hour itself is due when they can be forgotten. */
export const spentHourKey = (hour: number): string => `acme/nonces/${hour}`;
export const spentNoncePrefix = (hour: number): string => `acme/nonce/${hour}/`;
export const spentNonceKey = (hour: number, nonce: string): string => `${spentNoncePrefix(hour)}${nonce}`;
