import type { Operation } from '@lockstep/contract/engine';
import type { FuzzGenerator } from './fuzz-generator.ts';
import type { FuzzExchange, FuzzPort } from './exchange.ts';
import { generateRequest } from './routes.ts';
import { encodeFuzzedJson } from './values.ts';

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
const frameTypes = {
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
export function generateHttp2Exchange(generator: FuzzGenerator, port: FuzzPort, token: string): FuzzExchange {
  const frames = [encodeFrame(frameTypes.settings, 0, 0, Buffer.alloc(0))];
  const streams = 1 + generator.integerBelow(4);
  for (let stream = 1; stream < 2 * streams; stream += 2)
    frames.push(...generateCall(generator, port, { stream, token }));
  if (generator.chance(0.3)) frames.splice(generator.integerBelow(frames.length), 0, generateFrame(generator));
  const bytes = Buffer.concat([preface, ...frames]);
  return {
    port,
    tls:
      port === 'peer'
        ? generator.pick(['none', 'anonymous', 'member', 'member'])
        : generator.chance(0.03)
          ? 'none'
          : 'anonymous',
    packets: generator.splitIntoPackets(generator.chance(0.2) ? generator.mutate(bytes) : bytes),
    ending: generator.pick(['finish', 'reset', 'reset after an answer', 'reset after an answer']),
  };
}

function generateCall(
  generator: FuzzGenerator,
  port: FuzzPort,
  options: { readonly stream: number; readonly token: string },
): readonly Buffer[] {
  const { stream, token } = options;
  const headers: (readonly [string, string])[] = [
    [':method', generator.chance(0.95) ? 'POST' : generator.pick(['GET', 'CONNECT', 'HEAD'])],
    [':scheme', 'https'],
    [':path', generator.pick(port === 'peer' ? peerCalls : calls)],
    [':authority', 'a'],
    ['content-type', generator.chance(0.95) ? 'application/grpc' : 'text/plain'],
    ['te', 'trailers'],
    ...(generator.chance(0.6) ? ([['x-vault-token', token]] as const) : []),
    ...generator.arrayUpTo(1, () => generator.pick(extras)),
  ];
  const isHeadersOnly = generator.chance(0.05);
  const head = encodeFrame(
    frameTypes.headers,
    endHeaders | (isHeadersOnly ? endStream : 0),
    stream,
    encodeHpack(headers),
  );
  const messages = [generateMessage(generator), ...generator.arrayUpTo(1, () => generateMessage(generator))];
  const frames = [head, ...messages.map((bytes) => encodeFrame(frameTypes.data, 0, stream, bytes))];
  if (generator.chance(0.9)) frames.push(encodeFrame(frameTypes.data, endStream, stream, Buffer.alloc(0)));
  if (generator.chance(0.15)) frames.push(encodeFrame(frameTypes.reset, 0, stream, Buffer.from([0, 0, 0, 8])));
  return frames;
}

function generateMessage(generator: FuzzGenerator): Buffer {
  const { operation, path, data } = generateRequest(generator);
  // Encode a SysService.Call request (operation, path, body). Other RPCs see a message of the wrong type.
  const valid = Buffer.concat([
    Buffer.from([8, operations.indexOf(operation) + 1]),
    encodeField(2, Buffer.from(path)),
    encodeField(3, encodeFuzzedJson(generator, data)),
  ]);
  const bytes = generator.chance(0.3) ? generator.bytes(40) : generator.chance(0.3) ? generator.mutate(valid) : valid;
  const length = Buffer.alloc(5);
  length[0] = generator.chance(0.03) ? 1 : 0;
  length.writeUInt32BE(generator.chance(0.03) ? generator.integerBelow(2 ** 32) : bytes.length, 1);
  return Buffer.concat([length, bytes]);
}

function encodeField(number: number, bytes: Buffer): Buffer {
  const length: number[] = [];
  let left = bytes.length;
  for (; left > 127; left = Math.floor(left / 128)) length.push((left % 128) + 128);
  return Buffer.concat([Buffer.from([number * 8 + 2, ...length, left]), bytes]);
}

function generateFrame(generator: FuzzGenerator): Buffer {
  return encodeFrame(
    generator.pick([...Object.values(frameTypes), 99]),
    generator.integerBelow(64),
    generator.integerBelow(8),
    generator.bytes(20),
  );
}

function encodeFrame(kind: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = kind;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** Encodes headers as HPACK literals without indexing (RFC 7541, section 6.2.2). */
function encodeHpack(headers: readonly (readonly [string, string])[]): Buffer {
  const text = (value: string): Buffer => {
    const bytes = Buffer.from(value, 'latin1');
    const length = bytes.length < 127 ? [bytes.length] : [127, bytes.length - 127];
    return Buffer.concat([Buffer.from(length), bytes]);
  };
  return Buffer.concat(headers.flatMap(([name, value]) => [Buffer.from([0]), text(name), text(value)]));
}
