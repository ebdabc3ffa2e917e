/** Maximum hosts in `connection_url`. They are tried in turn, and share the connect timeout by default. */
export const connectionHostsMax = 16;
/** Timeout for connecting to a database. A healthy server needs far less. */
export const connectTimeoutMs = 10_000;
