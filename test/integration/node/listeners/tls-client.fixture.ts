import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import { getServiceDefinition, loadProtos } from '@lockstep/server/listeners/grpc/protos';

export const transports = ['http', 'grpc'] as const;
export type Transport = (typeof transports)[number];

/** Writes a self-signed `tls.crt` and its `tls.key` into a new directory, with OpenSSL. */
export function createCertificate(directory: string, name: string): { readonly cert: string; readonly key: string } {
  mkdirSync(directory);
  const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt -days 30 -subj /CN=${name}
    -addext subjectAltName=IP:127.0.0.1`;
  execFileSync('openssl', args.split(/\s+/), { cwd: directory, stdio: 'pipe' });
  return {
    cert: readFileSync(join(directory, 'tls.crt'), 'utf8'),
    key: readFileSync(join(directory, 'tls.key'), 'utf8'),
  };
}

export interface ConnectOptions {
  readonly localAddress?: string;
  readonly proxyHeader?: string;
  readonly tls?: ConnectionOptions;
}

/** Connects to a loopback `host:port`. By default, it does not verify the server. */
export async function openTlsSocket(
  transport: Transport,
  address: string,
  options: ConnectOptions = {},
): Promise<TLSSocket> {
  const host = '127.0.0.1';
  const { localAddress = host, proxyHeader = '', tls } = options;
  const socket = connect({ host, port: Number(address.split(':').at(-1)), localAddress });
  await once(socket, 'connect');
  await new Promise((resolve) => socket.write(proxyHeader, resolve));
  const ALPNProtocols = [transport === 'http' ? 'http/1.1' : 'h2'];
  const secure = connectTls({ socket, host, ALPNProtocols, rejectUnauthorized: false, ...tls });
  await once(secure, 'secureConnect');
  return secure;
}

export interface TestRequest {
  readonly operation?: 'read' | 'write' | 'list';
  readonly path: string;
  readonly headers?: { readonly [name: string]: string };
}

/** Sends one request in the socket's protocol, and closes the socket. Returns `ok` or the error message. */
export async function sendRequest(socket: TLSSocket, given: TestRequest): Promise<string> {
  try {
    return await (socket.alpnProtocol === 'h2' ? sendGrpc : sendHttp)(socket, given);
  } finally {
    socket.destroy();
  }
}

async function sendHttp(socket: TLSSocket, { operation = 'read', path, headers }: TestRequest): Promise<string> {
  const method = { read: 'GET', write: 'POST', list: 'LIST' }[operation];
  const [response] = await once(
    request({ createConnection: () => socket, method, path: `/v1/${path}`, headers }).end(),
    'response',
  );
  const body = await text(response);
  return response.statusCode < 300 ? 'ok' : body;
}

const genericCall = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService')['Call'];

/** Sends a gRPC call as raw HTTP/2, because grpc-js cannot use an existing socket or choose its local address. */
async function sendGrpc(socket: TLSSocket, { operation = 'read', path, headers }: TestRequest): Promise<string> {
  if (genericCall === undefined) throw new Error('SysService.Call is missing');
  const message = genericCall.requestSerialize({ operation: `OPERATION_${operation.toUpperCase()}`, path });
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  const session = connectHttp2('https://127.0.0.1', { createConnection: () => socket });
  const stream = session.request({
    ':method': 'POST',
    ':path': genericCall.path,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  });
  const received: { [name: string]: string } = {};
  for (const event of ['response', 'trailers']) stream.on(event, (fields) => Object.assign(received, fields));
  await buffer(stream.end(Buffer.concat([prefix, message])));
  session.destroy();
  return received['grpc-status'] === '0' ? 'ok' : decodeURIComponent(received['grpc-message'] ?? 'no status');
}
