/** Maximum length of a name, DN or filter. */
export const ldapFieldLengthMax = 1024;
/** Maximum LDAP server URLs per mount. */
export const serverUrlsMax = 16;
/** Maximum length of a PEM certificate or key. */
export const pemLengthMax = 65_536;
/** Maximum groups per user. Above this the login fails, since truncation would drop arbitrary groups. */
export const groupsPerUserMax = 10_000;
/** Maximum concurrent searches of one login for the names of its `tokenGroups`. */
export const concurrentGroupLookupsMax = 10;
/** Maximum groups or policies in one user or group mapping. */
export const groupsOrPoliciesPerMappingMax = 64;
/** Default connection timeout before the next server is tried, as in Vault. */
export const defaultConnectTimeoutSeconds = 30;
/** Default timeout of one LDAP operation, as in Vault. The API request's own deadline is shorter. */
export const defaultRequestTimeoutSeconds = 90;
/** Longer timeouts are reduced to this one, which exceeds every request's deadline. */
export const timeoutSecondsMax = 3_600;
/** Maximum search page size (`maxInt` of RFC 4511). A server reduces it to its own limit. */
export const pageSizeMax: number = 2 ** 31 - 1;
