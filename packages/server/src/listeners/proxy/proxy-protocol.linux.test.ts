import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { startHttpListener } from '../http/http-server.ts';
import { parseProxyHeader, type ProxyProtocolConfig } from './proxy-protocol.ts';

const v1 = (fields: string): Buffer => Buffer.from(`PROXY ${fields}\r\n`);
const v2 = (hex: string): Buffer => Buffer.from(`0d0a0d0a000d0a515549540a${hex.replaceAll(' ', '')}`, 'hex');

test.each([
  [v1('TCP4 127.0.0.7 127.0.0.1 65535 0'), '127.0.0.7', 65_535],
  [v1('TCP6 2001:DB8:0::1 ::1 1 2'), '2001:db8::1', 1],
  [v1('TCP6 ::ffff:127.0.0.7 ::1 1 2'), '127.0.0.7', 1],
  [v1('UNKNOWN ignored'), undefined, undefined],
  [v2('21 11 0010 7f000007 7f000001 0001 0002 04 0001 00'), '127.0.0.7', 1],
  [v2(`21 21 0024 20010db8${'00'.repeat(11)}01 ${'00'.repeat(20)}`), '2001:db8::1', 0],
  [v2('20 11 000c 7f000007 7f000001 0001 0002'), undefined, undefined],
  [v2('21 00 0000'), undefined, undefined],
])('parses header %# once it is complete', (header, address, port) => {
  for (let length = 0; length < header.length; length++)
    expect(parseProxyHeader(header.subarray(0, length))).toBe('incomplete');
  expect(parseProxyHeader(Buffer.concat([header, Buffer.from('GET')]))).toEqual({
    lengthBytes: header.length,
    address,
    port,
  });
});

test.each([
  v1('TCP4 ::1 ::1 1 2'),
  v1('TCP4 127.0.0.07 127.0.0.1 1 2'),
  v1('TCP0 a b 1 2'),
  v1('TCP4 127.0.0.7 127.0.0.1 1 65536'),
  v1('TCP4 127.0.0.7 127.0.0.1 1'),
  v1(`UNKNOWN ${'x'.repeat(100)}`),
  v2('31 11 0000'),
  v2('21 11 0004 7f000007'),
  v2('21 41 0000'),
  v2('21 11 ffff'),
])('rejects malformed header %#', (header) => {
  expect(parseProxyHeader(header)).toBe('invalid');
});

async function listen(behavior: ProxyProtocolConfig['behavior']): Promise<(localAddress: string) => Socket> {
  const { port, close } = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    proxy: { protocol: { behavior, authorizedCidrs: ['127.0.0.1'] } },
    limits: { unauthenticatedMax: 3, closeGraceMs: 0 },
    handle: async ({ remoteAddress }) => ({ kind: 'flat', status: 200, body: { remoteAddress } }),
    onRefused: async ({ refusal }) => refusal,
    onFault: () => expect.unreachable(),
  });
  onTestFinished(close);
  return (localAddress) => connect({ host: '127.0.0.1', port, localAddress }).on('error', () => undefined);
}

const header = (address: string): string => `PROXY TCP4 ${address} 127.0.0.1 1 2\r\n`;

async function fetchAddress(socket: Socket, prefix: string): Promise<string | undefined> {
  socket.write(`${prefix}POST /v1/a HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`);
  return /"remoteAddress":"(.*)"/.exec(await text(socket).catch(() => ''))?.[1];
}

test.each([
  ['use_always', '127.0.0.2', header('127.0.0.7'), '127.0.0.7'],
  ['use_always', '127.0.0.2', '', '127.0.0.2'],
  ['use_always', '127.0.0.2', header('x'), undefined],
  ['allow_authorized', '127.0.0.2', header('127.0.0.7'), '127.0.0.2'],
  ['deny_unauthorized', '127.0.0.1', header('127.0.0.7'), '127.0.0.7'],
  ['deny_unauthorized', '127.0.0.2', header('127.0.0.1'), undefined],
  ['deny_unauthorized', '127.0.0.2', '', undefined],
] as const)('with %s, a connection from %s with %j has the client %s', async (behavior, source, prefix, expected) => {
  expect(await fetchAddress((await listen(behavior))(source), prefix)).toBe(expected);
});

test("one client's connections do not evict those of another client of the same proxy", async () => {
  const dial = await listen('allow_authorized');
  const open = async (address: string): Promise<Socket> => {
    const socket = dial('127.0.0.1');
    socket.write(`${header(address)}GET /v1/a HTTP/1.1\r\nHost: a\r\n\r\n`);
    await once(socket, 'data');
    return socket;
  };
  const oldest = await open('127.0.0.7');
  for (let count = 0; count < 6; count++) await open('127.0.0.8');
  expect(await fetchAddress(oldest, '')).toBe('127.0.0.7');
});
