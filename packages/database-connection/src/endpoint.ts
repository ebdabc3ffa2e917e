/**
 * Where and how the clients of a database log in. It is the field `endpoint` of a credential that was read with
 * `endpoint=true`, and contains nothing of the administrator's login.
 */
export type Endpoint = {
  readonly protocol: 'postgresql' | 'mysql';
  /** In the order in which a client tries them. */
  readonly hosts: readonly EndpointHost[];
  /** The default database. For MySQL it can be empty. */
  readonly database: string;
  /** The sessions that a client accepts, as in libpq's `target_session_attrs`. */
  readonly target: 'any' | 'primary' | 'read-write';
  /** The connect timeout for each host. 0 selects the default. */
  readonly connect_timeout_ms: number;
  /** Those of {@link securityParameters} that are set. For MySQL, it has only the equivalent `sslmode`. */
  readonly parameters: { readonly [name: string]: string };
  /** PEM certificates, or the empty string. */
  readonly tls_ca: string;
  /** Whether a server that has not presented a verified certificate may obtain the password itself. */
  readonly allows_cleartext_password: boolean;
};

export type EndpointHost = {
  /** A name, an IP address, or the absolute path of a Unix socket. */
  readonly host: string;
  readonly port: number;
  /** Name that the server's certificate must match. */
  readonly server_name: string;
};

/** The parameters of libpq that `parseTlsMode` and `parseAuthenticationPolicy` read. */
// biome-ignore format: one row for each group
export const securityParameters: readonly string[] = [
  'sslmode', 'ssl', 'requiressl', 'sslrootcert', 'sslnegotiation', 'sslsni',
  'ssl_min_protocol_version', 'ssl_max_protocol_version',
  'require_auth', 'channel_binding',
];
