import type { ServerHttp2Session } from 'node:http2';
import type { Server } from '@grpc/grpc-js';

/**
 * Sends GOAWAY on each connection, which then closes after its last call (RFC 9113, section 6.8).
 * The server still accepts connections. The public `drain` of grpc-js would abort calls, even on later connections.
 */
export function closeSessions(server: Server): void {
  const servers: ReadonlyMap<unknown, { readonly sessions: ReadonlySet<ServerHttp2Session> }> = Reflect.get(
    server,
    'http2Servers',
  );
  for (const { sessions } of servers.values())
    for (const session of sessions) {
      Reflect.set(session, 'ping', skipPing);
      session.close();
    }
}

/**
 * Node.js fails each ping of a closing session, so the next keepalive ping of grpc-js would abort the session's calls.
 */
function skipPing(done: (error: null) => void): boolean {
  process.nextTick(done, null);
  return true;
}
