import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { isJsonObject } from '@lockstep/contract/json';
import { connectSocket } from '@lockstep/contract/outbound-network';
import {
  type AuthenticationPolicy,
  parseAuthenticationPolicy,
} from '@lockstep/database-connection/authentication-policy';
import type { Endpoint, EndpointHost } from '@lockstep/database-connection/endpoint';
import { FailoverHostList } from '@lockstep/database-connection/host-list';
import { parseTlsMode, type TlsMode } from '@lockstep/database-connection/tls-mode';
import { mayCarryPassword } from '@lockstep/net/password-rule';
import { SecureContextCache } from '@lockstep/net/tls-options';
import { DatabaseRefusal } from './database-refusal.ts';

/** Idle time before TCP probes the database. A client's own probes reach only the relay. */
const keepAliveDelayMs = 60_000;

/** The servers of a database, and the rules for connecting to them. All of it comes from the cluster. */
export class DatabaseServers {
  readonly endpoint: Endpoint;
  readonly authentication: AuthenticationPolicy;
  readonly #tls: TlsMode;
  readonly #hosts: FailoverHostList<EndpointHost>;

  constructor(endpoint: Endpoint) {
    const parameters = new Map(Object.entries(endpoint.parameters));
    this.endpoint = endpoint;
    this.authentication = parseAuthenticationPolicy(parameters);
    this.#tls = shareSecureContext(parseTlsMode(parameters, { ca: endpoint.tls_ca, certificate: '', privateKey: '' }));
    this.#hosts = new FailoverHostList(endpoint.hosts, endpoint.connect_timeout_ms);
  }

  hasEndpoint(endpoint: Endpoint): boolean {
    return isDeepStrictEqual(endpoint, this.endpoint);
  }

  getTlsMode(host: EndpointHost): TlsMode {
    return isUnixSocket(host) ? { kind: 'off' } : this.#tls;
  }

  /** Returns the first result of `attempt`, starting with the host that last worked. */
  async tryHosts<T>(attempt: (host: EndpointHost, signal: AbortSignal) => Promise<T>, signal: AbortSignal): Promise<T> {
    return await this.#hosts.connect(attempt, (error) => error instanceof DatabaseRefusal, signal);
  }

  /**
   * Reports whether a server may obtain the password itself, and not only a proof of it. Otherwise anyone who can
   * intercept the connection could simply ask for it.
   */
  mayRevealPassword(host: EndpointHost, socket: Socket): boolean {
    const options = this.#tls.kind === 'off' ? {} : this.#tls.options;
    // Anyone can get a certificate from one of the system's CAs, so it proves nothing unless its name is checked.
    const identifiesServer = this.endpoint.tls_ca !== '' || options.checkServerIdentity === undefined;
    const isVerified = options.rejectUnauthorized === true && identifiesServer;
    return mayCarryPassword({
      // On an application's host, another user could listen on a loopback port.
      isLocal: isUnixSocket(host),
      isEncrypted: isVerified && socket instanceof TLSSocket,
      allowsPlaintext: this.endpoint.allows_cleartext_password,
    });
  }
}

/** Opens a connection without TLS. */
export async function connectToHost(host: EndpointHost, signal: AbortSignal): Promise<Socket> {
  const socket = await connectSocket(isUnixSocket(host) ? { path: host.host } : host, signal);
  return socket.setKeepAlive(true, keepAliveDelayMs);
}

export function isUnixSocket({ host }: EndpointHost): boolean {
  return host.startsWith('/');
}

/** Returns the field `endpoint` of a response. The cluster is trusted, so this only detects another kind of value. */
export function parseEndpoint(value: unknown): Endpoint | undefined {
  const isKnown = isJsonObject(value) && (value['protocol'] === 'postgresql' || value['protocol'] === 'mysql');
  return isKnown && Array.isArray(value['hosts']) ? (value as Endpoint) : undefined;
}

/** Each connection would otherwise parse the CA certificates, and keep its own copy of them. */
function shareSecureContext(tls: TlsMode): TlsMode {
  if (tls.kind === 'off') return tls;
  const { ca: _, ...options } = tls.options;
  return { ...tls, options: { ...options, secureContext: new SecureContextCache().get(tls.options) } };
}
