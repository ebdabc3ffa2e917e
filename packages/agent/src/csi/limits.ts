/** Size of a volume's file system, which holds its state and two generations of files. The driver is charged for its memory. */
export const volumeBytesMax: number = 32 * 1024 * 1024;
/** Maximum volumes of one pod, so that it cannot use up the node's. */
export const volumesPerPodMax = 8;
/** Maximum size of the attribute `files`. */
export const filesAttributeBytesMax: number = 16 * 1024;
/** Maximum uses of a YAML anchor in that attribute: one in each file. */
export const filesAliasesMax = 100;
/** Maximum length of that attribute as JSON, with its aliases expanded. */
export const expandedFilesLengthMax: number = 128 * 1024;

/** Time for a volume's first files. The kubelet waits for two minutes, and then cannot tell whether the volume is mounted. */
export const firstDeliveryTimeoutMs = 60_000;
/** Interval between checks for a failure of the first delivery. */
export const firstDeliveryPollMs = 100;
/** Deadline of `mount` and `umount`. */
export const mountTimeoutMs = 30_000;
