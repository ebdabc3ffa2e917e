import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';

type AuthContext = ReturnType<ServerInterceptingCallInterface['getAuthContext']>;

/**
 * What the client of a call's connection has shown, whoever signed it: that is for those to judge who let somebody in by it. grpc-js itself
 * tells only of certificates that the system's authorities have signed.
 */
export function shownCertificate(stream: Duplex | undefined): AuthContext {
  try {
    const session = stream !== undefined && 'session' in stream ? stream.session : undefined;
    const socket = session instanceof Object && 'socket' in session ? session.socket : undefined;
    if (!(socket instanceof TLSSocket)) return {};
    return { transportSecurityType: 'ssl', sslPeerCertificate: socket.getPeerCertificate() };
  } catch {
    // The caller has hung up: HTTP/2 throws where its socket is gone.
    return {};
  }
}
