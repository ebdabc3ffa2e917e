/** Maximum size of a trust bundle. It holds about fifty RSA roots, and each change writes it to the log. */
export const bundleBytesMax: number = 128 * 1024;
