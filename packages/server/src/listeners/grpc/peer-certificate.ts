import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';

type AuthContext = ReturnType<ServerInterceptingCallInterface['getAuthContext']>;

/**
 * Returns the certificate that the client presented, regardless of its issuer; the auth method verifies it. grpc-js
 * itself exposes only certificates signed by the system's CAs.
 */
export function getPeerAuthContext(stream: Duplex | undefined): AuthContext {
  try {
    const session = stream !== undefined && 'session' in stream ? stream.session : undefined;
    const socket = session instanceof Object && 'socket' in session ? session.socket : undefined;
    if (!(socket instanceof TLSSocket)) return {};
    return { transportSecurityType: 'ssl', sslPeerCertificate: socket.getPeerCertificate() };
  } catch {
    // HTTP/2 throws on socket access after the client has disconnected.
    return {};
  }
}
