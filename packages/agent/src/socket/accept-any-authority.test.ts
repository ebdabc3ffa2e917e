import { once } from 'node:events';
import { connect, createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { duplexPair } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { acceptAnyAuthority, frameBytesMax } from './accept-any-authority.ts';

const path = '/run/lockstep/socket';

/**
 * Returns a client's side of a connection to Node's server, and the headers of the requests that the server accepts.
 */
function open() {
  const [client, connection] = duplexPair();
  const requests: IncomingHttpHeaders[] = [];
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    requests.push(headers);
    stream.on('error', () => undefined).respond({}, { endStream: true });
  });
  server.emit('connection', acceptAnyAuthority(connection));
  onTestFinished(() => void connection.destroy());
  return { client, connection, requests };
}

function encodeFrame(type: number, flags: number, payload: Buffer, streamId = 1): Buffer {
  const header = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, streamId]);
  header.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([header, payload]);
}
const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const literal = (text: string): string => Buffer.from([text.length, ...Buffer.from(text)]).toString('hex');
const preface = Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), encodeFrame(4, 0, hex(''), 0)]);
/** `:method: POST`, `:scheme: http` and `:path: /`, followed by `fields`. */
const encodeBlock = (fields: string): Buffer => hex(`838684${fields}`);
const encodeRequest = (fields: string, streamId = 1): Buffer => encodeFrame(1, 5, encodeBlock(fields), streamId);
const block = encodeBlock(`41${literal(path)}`);

it("keeps the other headers of Node's client, while the dynamic table evicts entries", async () => {
  const { client, requests } = open();
  const session = connect('http://localhost', { createConnection: () => client });
  onTestFinished(() => session.destroy());
  const sent = Array.from({ length: 300 }, (_, index) => ({
    ':authority': `${path}/${'a b'.repeat(index % 70)}`,
    'x-often': `value ${index % 5}`,
    'x-seldom': `value ${index % 23}`,
  }));
  for (const headers of sent) await once(session.request(headers), 'response');
  expect(requests).toMatchObject(sent.map((headers) => ({ ...headers, ':authority': 'x' })));
});

it.each([
  ['an empty value', [encodeRequest('4100')]],
  ['a field that is not indexed', [encodeRequest(`01${literal(path)}`)]],
  ['a field that is never indexed', [encodeRequest(`11${literal(path)}`)]],
  ['a literal name', [encodeRequest(`40${literal(':authority')}${literal(path)}`)]],
  ['a name in Huffman code', [encodeRequest(`4088b83b5339ec327d7f${literal(path)}`)]],
  ['an update of the table size', [encodeFrame(1, 5, Buffer.concat([hex('3fe11f'), block]))]],
  ['padding and a priority', [encodeFrame(1, 0x2d, Buffer.concat([hex('020000000010'), block, hex('0000')]))]],
  ['a continuation', [encodeFrame(1, 1, block.subarray(0, 9)), encodeFrame(9, 4, block.subarray(9))]],
  [
    'a name from the dynamic table',
    [encodeRequest(`41${literal(path)}40${literal('a')}${literal('b')}`), encodeRequest(`7f00${literal('/b')}`, 3)],
  ],
])('accepts an authority with %s, one byte at a time', async (_, frames) => {
  const { client, requests } = open();
  for (const byte of Buffer.concat([preface, ...frames])) client.resume().write(Buffer.of(byte));
  await expect.poll(() => requests.length).toBe(frames.filter((frame) => frame[3] === 1).length);
});

it.each([
  ['a frame that is too large', [hex('ffffff000000000001')]],
  ['a header block that is too large', [encodeFrame(1, 0, block), encodeFrame(9, 0, Buffer.alloc(frameBytesMax))]],
  ['many empty continuations', [encodeFrame(1, 0, block), ...Array(9).fill(encodeFrame(9, 0, hex('')))]],
  ['two authorities', [encodeRequest('410161410162')]],
  ['an interrupted header block', [encodeFrame(1, 0, block), encodeFrame(0, 4, hex(''))]],
  ['a continuation of another stream', [encodeFrame(1, 0, block), encodeFrame(9, 4, hex(''), 3)]],
  ['too much padding', [encodeFrame(1, 0xd, hex('ff83'))]],
  ['a truncated string', [encodeRequest('4105')]],
  ['a truncated integer', [encodeRequest('417f')]],
  ['an integer that is too large', [encodeRequest('417fffffffff0f')]],
])('closes the connection after %s', async (_, frames) => {
  const { client, connection, requests } = open();
  client.resume().write(Buffer.concat([preface, ...frames]));
  await once(connection, 'close');
  expect(requests).toEqual([]);
});
