import type { Operation } from '@lockstep/contract/engine';
import type { Draw } from './draw.ts';
import type { Exchange, Port } from './exchange.ts';
import { anyRequest } from './routes.ts';
import { jsonOf } from './values.ts';

const calls = [
  '/lockstep.sys.v1.SysService/Call',
  '/lockstep.sys.v1.SysService/RestoreSnapshot',
  '/lockstep.sys.v1.SysService/SaveSnapshot',
  '/lockstep.sys.v1.SysService/Unseal',
  '/lockstep.kv.v1.KvService/Put',
  '/lockstep.kv.v1.KvService/Get',
  '/lockstep.pki.v1.PkiService/IssueCertificate',
  '/lockstep.auth.v1.TokenService/Create',
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/Watch',
  '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
  '/a/b',
  '*',
  '',
  '/\xff',
];
const peerCalls = ['/lockstep.peer.v1.Peer/Receive', '/lockstep.peer.v1.Peer/PullSnapshot', '/a/b'];
const extras: readonly (readonly [string, string])[] = [
  ['grpc-timeout', '1n'],
  ['grpc-timeout', '99999999H'],
  ['grpc-timeout', 'x'],
  ['grpc-encoding', 'gzip'],
  ['grpc-encoding', 'x'],
  ['x-vault-namespace', 'root'],
  ['idempotency-key', 'k'],
  ['a-bin', '!!!'],
  ['Upper', 'case'],
  ['connection', 'close'],
  [':status', '200'],
  ['expect', '100-continue'],
];

/** Operations in the order of their enum values in sys.proto. */
const operations: readonly Operation[] = ['read', 'write', 'patch', 'delete', 'list', 'scan'];
const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const kinds = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  push: 5,
  ping: 6,
  goaway: 7,
  window: 8,
  more: 9,
};
const endStream = 1;
const endHeaders = 4;

/** Generates slightly malformed gRPC traffic, as HTTP/2 frames, for a client listener or the peer port. */
export function http2Exchange(draw: Draw, port: Port, token: string): Exchange {
  const frames = [frame(kinds.settings, 0, 0, Buffer.alloc(0))];
  const streams = 1 + draw.below(4);
  for (let stream = 1; stream < 2 * streams; stream += 2) frames.push(...call(draw, port, { stream, token }));
  if (draw.chance(0.3)) frames.splice(draw.below(frames.length), 0, anyFrame(draw));
  const bytes = Buffer.concat([preface, ...frames]);
  return {
    port,
    tls: port === 'peer' ? draw.one(['none', 'nameless', 'member', 'member']) : draw.chance(0.03) ? 'none' : 'nameless',
    packets: draw.packets(draw.chance(0.2) ? draw.mutated(bytes) : bytes),
    ending: draw.one(['finish', 'reset', 'reset after an answer', 'reset after an answer']),
  };
}

function call(draw: Draw, port: Port, of: { readonly stream: number; readonly token: string }): readonly Buffer[] {
  const { stream, token } = of;
  const headers: (readonly [string, string])[] = [
    [':method', draw.chance(0.95) ? 'POST' : draw.one(['GET', 'CONNECT', 'HEAD'])],
    [':scheme', 'https'],
    [':path', draw.one(port === 'peer' ? peerCalls : calls)],
    [':authority', 'a'],
    ['content-type', draw.chance(0.95) ? 'application/grpc' : 'text/plain'],
    ['te', 'trailers'],
    ...(draw.chance(0.6) ? ([['x-vault-token', token]] as const) : []),
    ...draw.some(1, () => draw.one(extras)),
  ];
  const isAlone = draw.chance(0.05);
  const head = frame(kinds.headers, endHeaders | (isAlone ? endStream : 0), stream, hpack(headers));
  const messages = [message(draw), ...draw.some(1, () => message(draw))];
  const frames = [head, ...messages.map((bytes) => frame(kinds.data, 0, stream, bytes))];
  if (draw.chance(0.9)) frames.push(frame(kinds.data, endStream, stream, Buffer.alloc(0)));
  if (draw.chance(0.15)) frames.push(frame(kinds.reset, 0, stream, Buffer.from([0, 0, 0, 8])));
  return frames;
}

function message(draw: Draw): Buffer {
  const { operation, path, data } = anyRequest(draw);
  // Encode a SysService.Call request (operation, path, body). Other RPCs see a message of the wrong type.
  const own = Buffer.concat([
    Buffer.from([8, operations.indexOf(operation) + 1]),
    field(2, Buffer.from(path)),
    field(3, jsonOf(draw, data)),
  ]);
  const bytes = draw.chance(0.3) ? draw.bytes(40) : draw.chance(0.3) ? draw.mutated(own) : own;
  const length = Buffer.alloc(5);
  length[0] = draw.chance(0.03) ? 1 : 0;
  length.writeUInt32BE(draw.chance(0.03) ? draw.below(2 ** 32) : bytes.length, 1);
  return Buffer.concat([length, bytes]);
}

function field(number: number, bytes: Buffer): Buffer {
  const length: number[] = [];
  let left = bytes.length;
  for (; left > 127; left = Math.floor(left / 128)) length.push((left % 128) + 128);
  return Buffer.concat([Buffer.from([number * 8 + 2, ...length, left]), bytes]);
}

function anyFrame(draw: Draw): Buffer {
  return frame(draw.one([...Object.values(kinds), 99]), draw.below(64), draw.below(8), draw.bytes(20));
}

function frame(kind: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = kind;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** Encodes headers as HPACK literals without indexing (RFC 7541, section 6.2.2). */
function hpack(headers: readonly (readonly [string, string])[]): Buffer {
  const text = (value: string): Buffer => {
    const bytes = Buffer.from(value, 'latin1');
    const length = bytes.length < 127 ? [bytes.length] : [127, bytes.length - 127];
    return Buffer.concat([Buffer.from(length), bytes]);
  };
  return Buffer.concat(headers.flatMap(([name, value]) => [Buffer.from([0]), text(name), text(value)]));
}
