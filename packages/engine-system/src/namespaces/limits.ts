/** Maximum number of children of one namespace, and of results of a scan, so that a list fits in one response. */
export const namespacesPerListMax = 20_000;

/** Maximum length of a namespace's full path, so that it fits in the `X-Vault-Namespace` header. */
export const namespacePathLengthMax = 256;
