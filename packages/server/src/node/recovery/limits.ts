/**
 * Maximum size of the recovery command line recorded in the log. Fits two paths and the names of nine surviving nodes.
 */
export const recoveryCommandBytesMax = 2048;
