// Preloaded into every thread of a node as `node-faults.ts?file=FILE`. Injects the fault that the file names. It imports only
// `node:` modules, so that the node starts from the bundle.
import crypto from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import { syncBuiltinESMExports } from 'node:module';
import { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';

const file = new URL(import.meta.url).searchParams.get('file') ?? '';
const pollMs = 100;
/** The open WebSockets and gRPC calls, which a proxy ends when it loses its backend. */
const streams = new Set<Duplex>();
let fault = '';

setInterval(() => {
  fault = readFileSync(file, 'utf8');
  if (fault === 'bad-gateway') for (const stream of streams) stream.destroy(new Error('bad gateway'));
}, pollMs).unref();
patchHmac();
patchListeners();
await patchAuditWrites();

/** Token lookups and audit lines need HMAC-SHA-256, but Raft does not. */
function patchHmac(): void {
  const { createHmac } = crypto;
  crypto.createHmac = (algorithm, ...rest) => {
    if (fault === 'internal' && algorithm === 'sha256') throw new Error('digital envelope routines::unsupported');
    return createHmac(algorithm, ...rest);
  };
  syncBuiltinESMExports();
}

async function patchAuditWrites(): Promise<void> {
  await using handle = await open(file);
  const prototype = Object.getPrototypeOf(handle);
  const { write } = prototype;
  prototype.write = async function writeUnlessHung(this: FileHandle, ...args: unknown[]): Promise<unknown> {
    while (fault === 'audit-hung' && readlinkSync(`/proc/self/fd/${this.fd}`).endsWith('audit.log'))
      await pause(pollMs);
    return Reflect.apply(write, this, args);
  };
}

/** Answers in place of the node, like a sidecar proxy that cannot reach it. The clients' connections stay open. */
function patchListeners(): void {
  Server.prototype.emit = new Proxy(Reflect.get(Server.prototype, 'emit'), {
    apply: (emit, server, args) => {
      const [event, first, second] = args;
      if (event === 'request' && fault === 'bad-gateway') return second.writeHead(502).end('<h1>Bad Gateway</h1>');
      if (event === 'upgrade' && interceptWebSocket(first)) return true;
      if (event === 'stream' && !second[':path'].includes('.peer.') && interceptCall(first)) return true;
      return Reflect.apply(emit, server, args);
    },
  });
}

function interceptWebSocket({ socket }: IncomingMessage): boolean {
  track(socket);
  if (fault === 'bad-gateway') socket.end('HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n');
  return fault === 'bad-gateway';
}

function interceptCall(stream: ServerHttp2Stream): boolean {
  track(stream);
  if (fault === 'bad-gateway') stream.resume().respond({ ':status': 502 }, { endStream: true });
  return fault === 'bad-gateway';
}

function track(stream: Duplex): void {
  streams.add(stream.on('error', () => undefined).once('close', () => streams.delete(stream)));
}
