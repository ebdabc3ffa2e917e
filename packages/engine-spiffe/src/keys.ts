export const configKey = 'config';
/** The `IssuerSet`. The rotation timer has the same key. */
export const issuersKey = 'issuers';
/** The latest `IssuersChecked` since the issuers changed. */
export const issuersCheckedKey = 'checked/issuers';

export const rolePrefix = 'role/';
export const roleKey = (name: string): string => `${rolePrefix}${name}`;

export const federationPrefix = 'federation/';
/** A `Federation`. Its refresh timer and its API path have the same key. */
export const federationKey = (trustDomain: string): string => `${federationPrefix}${trustDomain}`;
/** An empty value that is rewritten whenever a federation is added, so that the limit on their number holds. */
export const federationAddedKey = 'federation-added';
