/** Maximum number of namespaces in a cluster. An idle namespace costs a few hundred bytes of disk. */
export const namespacesMax = 100_000;

/** Maximum number of children of one namespace, and of results of a scan, so that a list fits in one response. */
export const namespacesPerListMax = 20_000;

/** Maximum number of levels below the root namespace. A request reads one record for each level. */
export const namespaceDepthMax = 8;

export const namespaceNameLengthMax = 64;

/** Maximum length of a namespace's full path, so that it fits in the `X-Vault-Namespace` header. */
export const namespacePathLengthMax = 256;

/** Length of a namespace id in alphanumeric characters (71 bits), so that an id is never generated twice. */
export const namespaceIdLength = 12;

/** Maximum total length of the keys and values of a namespace's custom metadata, which every list response includes. */
export const namespaceMetadataLengthMax = 4_096;

/** Maximum total length of the custom metadata in one list response. */
export const listedNamespaceMetadataLengthMax: number = 8 * 1024 * 1024;

/** Maximum entries in each list of a namespace's access settings. Every outbound connection scans the addresses. */
export const accessListLengthMax = 256;
