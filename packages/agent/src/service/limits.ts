/** Maximum size of a definition's `delivery`, as JSON. Parsing it blocks the renewals of other workloads. */
export const deliveryBytesMax: number = 256 * 1024;
