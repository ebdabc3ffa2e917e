/** Maximum providers, clients, scopes or assignments of a namespace. One record lists the names of each kind. */
export const resourcesPerKindMax = 1_000;
/** Maximum length of a resource's name, or of a client ID. */
export const resourceNameLengthMax = 128;
/** Maximum redirect URIs or assignments of a client, and scopes of a provider. Each login reads them all. */
export const referencesPerResourceMax = 100;
/** Maximum length of a redirect URI, state, nonce or list of scopes. */
export const parameterLengthMax = 4_096;
