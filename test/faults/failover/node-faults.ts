// Preloaded into every thread of a node as `node-faults.ts?file=FILE`. Injects the fault that the file names.
// It imports only `node:` modules, so that the node starts from the bundle.
import crypto from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';

const file = new URL(import.meta.url).searchParams.get('file') ?? '';
const pollMs = 100;
const readFault = (): string => readFileSync(file, 'utf8');

patchHmac();
patchListeners();
await patchAuditWrites();

/** Token lookups and audit lines need HMAC-SHA-256, but Raft does not. */
function patchHmac(): void {
  const { createHmac } = crypto;
  crypto.createHmac = (algorithm, ...rest) => {
    if (readFault() === 'internal' && algorithm === 'sha256') throw new Error('digital envelope routines::unsupported');
    return createHmac(algorithm, ...rest);
  };
  syncBuiltinESMExports();
}

async function patchAuditWrites(): Promise<void> {
  await using handle = await open(file);
  const prototype = Object.getPrototypeOf(handle);
  const { write } = prototype;
  prototype.write = async function writeUnlessHung(this: FileHandle, ...args: unknown[]): Promise<unknown> {
    while (readFault() === 'audit-hung' && readlinkSync(`/proc/self/fd/${this.fd}`).endsWith('audit.log'))
      await pause(pollMs);
    return Reflect.apply(write, this, args);
  };
}

/** Answers in place of the node, like a sidecar proxy that cannot reach it. The clients' connections stay open. */
function patchListeners(): void {
  // A proxy that loses its backend also ends the open WebSockets and gRPC calls.
  const streams = new Set<Duplex>();
  const track = (stream: Duplex): void =>
    void streams.add(stream.on('error', () => undefined).once('close', () => streams.delete(stream)));
  setInterval(() => {
    if (readFault() === 'bad-gateway') for (const stream of streams) stream.destroy(new Error('bad gateway'));
  }, pollMs).unref();
  Server.prototype.emit = new Proxy(Reflect.get(Server.prototype, 'emit'), {
    apply: (emit, server, args) => {
      const [event, first, second] = args;
      const isCall = event === 'stream' && !second[':path'].includes('.peer.');
      if (isCall || event === 'upgrade') track(isCall ? first : second);
      if (readFault() === 'bad-gateway') {
        if (event === 'request') return second.writeHead(502).end('<h1>Bad Gateway</h1>');
        if (event === 'upgrade') return second.end('HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n');
        if (isCall) return first.resume().respond({ ':status': 502 }, { endStream: true });
      }
      return Reflect.apply(emit, server, args);
    },
  });
}
