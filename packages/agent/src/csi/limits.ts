/**
 * Size of a volume's file system, which holds its state and two generations of files.
 * The driver is charged for its memory.
 */
export const volumeBytesMax: number = 32 * 1024 * 1024;
/** Maximum volumes of one pod, so that it cannot use up the node's. */
export const volumesPerPodMax = 8;
/** Maximum size of the attribute `files`. */
export const filesAttributeBytesMax: number = 16 * 1024;
/** Maximum number of characters that YAML aliases add to that attribute. */
export const filesAliasedLengthMax: number = 128 * 1024;
/** Maximum size of any other attribute. Each is a name, a path or a Boolean. */
export const attributeBytesMax = 1_024;
/** Maximum `fsGroup`, as in Kubernetes. */
export const groupIdMax: number = 2 ** 31 - 1;

/**
 * Time for a volume's first files. The kubelet waits for two minutes, and then cannot tell whether the volume is
 * mounted.
 */
export const firstDeliveryTimeoutMs = 60_000;
/** Interval between checks for a failure of the first delivery. */
export const firstDeliveryPollMs = 100;
/** Deadline of `mount` and `umount`. */
export const mountTimeoutMs = 30_000;
