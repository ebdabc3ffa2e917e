/** Maximum size of a cluster file or a node's configuration. It fits the export of 10,000 policies of 3 KiB. */
export const yamlFileBytesMax: number = 32 * 1024 * 1024;
