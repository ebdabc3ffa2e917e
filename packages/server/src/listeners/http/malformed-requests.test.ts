import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Listener } from '../listener.ts';
import { testCertificate } from '../test-certificate.fixture.ts';
import { startHttpListener } from './http-server.ts';

const errors: unknown[] = [];
let plain: Listener;
let tls: Listener;

beforeAll(async () => {
  const options: Parameters<typeof startHttpListener>[0] = {
    host: '127.0.0.1',
    port: 0,
    onFault: (error) => errors.push(error),
    onRefused: async ({ refusal: rejection }) => rejection,
    handle: async ({ path, requestId }) => {
      // An unsendable response is a bug, but must not crash the process.
      if (path === 'unsendable') return { kind: 'flat', status: 99_999, body: {} };
      return { kind: 'reply', requestId, reply: { data: { path } } };
    },
  };
  plain = await startHttpListener(options);
  tls = await startHttpListener({ ...options, tls: testCertificate });
});
afterAll(async () => {
  await Promise.all([plain.close(), tls.close()]);
});

interface Caller {
  readonly socket: Socket;
  readonly reset: () => void;
}

function open(kind: 'plain' | 'TLS'): Caller {
  const network = connect(kind === 'plain' ? plain.port : tls.port, '127.0.0.1');
  network.on('error', () => undefined);
  const reset = (): void => void network.resetAndDestroy();
  if (kind === 'plain') return { socket: network, reset };
  return { socket: connectTls({ socket: network, ca: testCertificate.cert, host: '127.0.0.1' }), reset };
}

/** Sends `bytes`, reads until `upTo` matches or the server closes, then resets the connection. */
function sendAndReset({ socket, reset }: Caller, bytes: string, upTo: RegExp): Promise<string> {
  return new Promise((resolve) => {
    let received = '';
    socket.on('data', (chunk) => {
      received += chunk.toString('latin1');
      if (upTo.test(received)) reset();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(received));
    socket.write(bytes, 'latin1');
  });
}

/** Returns whether both listeners respond on a new connection. By then they have processed all earlier input. */
async function isServing(): Promise<boolean> {
  const responses = (['plain', 'TLS'] as const).map((kind) =>
    sendAndReset(open(kind), 'GET /v1/a HTTP/1.1\r\nHost: a\r\n\r\n', /"path":"a"/),
  );
  return (await Promise.all(responses)).every((received) => received.startsWith('HTTP/1.1 200'));
}

const host = 'HTTP/1.1\r\nHost: a\r\n';
const cases: readonly (readonly [name: string, bytes: string, upTo: RegExp])[] = [
  [
    'a path with invalid UTF-8 and Expect: 100-continue',
    `POST /v1/%ff ${host}Expect: 100-continue\r\nContent-Length: 1\r\n\r\n`,
    /HTTP\/1.1 400[^]*errors.*\}/,
  ],
  ['CONNECT', `CONNECT a:1 ${host}\r\n`, /405/],
  ['an upgrade', `GET /v1/a ${host}Connection: upgrade\r\nUpgrade: h2c\r\n\r\n`, /200/],
  ['an unknown expectation', `GET /v1/a ${host}Expect: the-worst\r\n\r\n`, /417/],
  ['non-HTTP data', 'garbage\r\n\r\n', /400/],
  ['an unsendable response', `GET /v1/unsendable ${host}\r\n`, /$never/],
];

// An uncaught exception, which would crash a node, fails the test run.
test.each(
  cases.flatMap(([name, bytes, upTo]) =>
    (['plain', 'TLS'] as const).flatMap((kind) => [
      { name, bytes, upTo, kind, first: '' },
      { name, bytes, upTo, kind, first: `LIST /v1/a ${host}\r\n` },
    ]),
  ),
)('$name over $kind ($first) affects only its own connection', async ({ bytes, upTo, kind, first }) => {
  const caller = open(kind);
  if (first !== '')
    await new Promise<void>((resolve) => {
      caller.socket.once('data', () => resolve());
      caller.socket.write(first);
    });
  await sendAndReset(caller, bytes, upTo);
  expect(await isServing()).toBe(true);
});
