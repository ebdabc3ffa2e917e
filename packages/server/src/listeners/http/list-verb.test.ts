import { X509Certificate } from 'node:crypto';
import { request as httpsRequest } from 'node:https';
import { Agent, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RejectedRequest } from '../../request/api-request.ts';
import type { Listener } from '../listener.ts';
import { startHttpListener } from './http-server.ts';
import { testCertificate } from '../test-certificate.fixture.ts';

const options = {
  host: '127.0.0.1',
  port: 0,
  onFault: (error: unknown) => {
    throw error;
  },
  onRefused: async ({ refusal: rejection }: RejectedRequest) => rejection,
  handle: async (r: Parameters<Parameters<typeof startHttpListener>[0]['handle']>[0]) => ({
    kind: 'reply' as const,
    requestId: r.requestId,
    reply: { data: { said: `${r.operation} ${r.path} ${JSON.stringify(r.data)}` } },
  }),
};
let plain: Listener;
let tls: Listener;
beforeAll(async () => {
  plain = await startHttpListener(options);
  tls = await startHttpListener({ ...options, tls: testCertificate, requiresTls13: true });
});
afterAll(async () => {
  await Promise.all([plain.close(), tls.close()]);
});

/** A raw connection that waits for each response before it sends the next request. */
class RawConnection {
  readonly #socket: Socket;
  #received = '';
  #wake: () => void = () => {};
  #isClosed = false;

  constructor(port: number) {
    this.#socket = connect(port, '127.0.0.1');
    this.#socket.setNoDelay(true);
    this.#socket.on('data', (chunk) => {
      this.#received += chunk.toString('latin1');
      this.#wake();
    });
    this.#socket.on('close', () => {
      this.#isClosed = true;
      this.#wake();
    });
  }

  /** Sends each string as a separate packet, yielding to the event loop in between, and returns the response. */
  async send(...packets: readonly string[]): Promise<string> {
    const expectedCount = this.responses.length + 1;
    for (const packet of packets) {
      await new Promise((resolve) => this.#socket.write(packet, 'latin1', resolve));
      for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
    }
    while (this.responses.length < expectedCount && !this.#isClosed)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.responses[expectedCount - 1] ?? 'closed';
  }

  get responses(): readonly string[] {
    return [...this.#received.matchAll(/"said":"((?:[^"\\]|\\.)*)"|HTTP\/1\.1 (4\d\d)/g)].map(
      (m) => m[1]?.replaceAll('\\"', '"') ?? `${m[2]}`,
    );
  }

  end(): void {
    this.#socket.destroy();
  }
}

test('LIST and other verbs share a connection', async () => {
  const connection = new RawConnection(plain.port);
  const head = ' HTTP/1.1\r\nHost: a\r\n';
  expect(await connection.send(`GET /v1/a${head}\r\n`)).toBe('read a {}');
  expect(await connection.send(`LIST /v1/b${head}\r\n`)).toBe('list b {}');
  expect(await connection.send(`LIST /v1/c${head}\r\n`)).toBe('list c {}');
  expect(await connection.send('LI', `ST /v1/d${head}\r\n`)).toBe('list d {}');
  expect(await connection.send(`POST /v1/e${head}Content-Length: 26\r\n\r\n{"a":"`, 'LIST not a verb at"}')).toBe(
    'write e {"a":"LIST not a verb at"}',
  );
  expect(await connection.send(`GET /v1/f?x=${head.trimEnd()}\r\nX-A: `.replace('?x=', ''), 'LIST v\r\n\r\n')).toBe(
    'read f {}',
  );
  expect(await connection.send(`LIST /v1/g${head}Content-Length: 2\r\n\r\n`, '{}')).toBe('list g {}');
  expect(await connection.send(`GET /v1/h${head}\r\n`)).toBe('read h {}');
  expect(await connection.send(`LINK /v1/i${head}\r\n`)).toBe('list i {}');
  expect(await connection.send(`SCAN /v1/k${head}\r\n`)).toBe('scan k {}');
  expect(await connection.send('SC', `AN /v1/l${head}\r\n`)).toBe('scan l {}');
  expect(await connection.send(`FOO /v1/j${head}\r\n`)).toBe('405');
  connection.end();
});

test.each([
  ['L', 'IST /v1/a'],
  ['LI', 'ST /v1/a'],
  ['LIS', 'T /v1/a'],
  ['LIST', ' /v1/a'],
  ['LIST /v1', '/a'],
  ['L', 'I', 'S', 'T', ' ', '/v1/a'],
])('accepts a first LIST split as %s|%s', async (...parts) => {
  const connection = new RawConnection(plain.port);
  expect(await connection.send(...parts.slice(0, -1), `${parts.at(-1)} HTTP/1.1\r\nHost: a\r\n\r\n`)).toBe('list a {}');
  connection.end();
});

test.each([
  ['SCAN /v1/a'],
  ['S', 'CAN /v1/a'],
  ['SC', 'AN /v1/a'],
  ['SCA', 'N /v1/a'],
  ['SCAN', ' /v1/a'],
  ['S', 'C', 'A', 'N', ' ', '/v1/a'],
])('accepts a first SCAN split as %s|%s', async (...parts) => {
  const connection = new RawConnection(plain.port);
  expect(await connection.send(...parts.slice(0, -1), `${parts.at(-1)} HTTP/1.1\r\nHost: a\r\n\r\n`)).toBe('scan a {}');
  expect(await connection.send('LIST /v1/b HTTP/1.1\r\nHost: a\r\n\r\n')).toBe('list b {}');
  connection.end();
});

test.each([
  'CAN /v1/a',
  'AN /v1/a',
  'SCANS /v1/a',
  'scan /v1/a',
  'SCA /v1/a',
  'ST /v1/a',
  'T /v1/a',
  'IST /v1/a',
  'LISTEN /v1/a',
  'list /v1/a',
  'LIS /v1/a',
])('rejects %s', async (line) => {
  const connection = new RawConnection(plain.port);
  expect(await connection.send(`${line} HTTP/1.1\r\nHost: a\r\n\r\n`)).toMatch(/^4/);
  connection.end();
});

test('serves LIST over TLS, and rejects TLS 1.2 if the listener requires 1.3', async () => {
  const list = (maxVersion: 'TLSv1.2' | 'TLSv1.3'): Promise<string> =>
    new Promise((resolve, reject) => {
      const sent = httpsRequest(
        {
          host: '127.0.0.1',
          port: tls.port,
          method: 'GET',
          path: '/v1/a',
          ca: testCertificate.cert,
          maxVersion,
          agent: false,
        },
        (received) => {
          received.resume();
          received.on('end', () => resolve(`${received.statusCode}`));
        },
      );
      sent.on('error', reject);
      sent.end();
    });
  expect(new X509Certificate(testCertificate.cert).subjectAltName).toContain('127.0.0.1');
  expect(await list('TLSv1.3')).toBe('200');
  await expect(list('TLSv1.2')).rejects.toThrow(/protocol version|alert/i);
  const { connect: connectTls } = await import('node:tls');
  const responseText = await new Promise<string>((resolve, reject) => {
    const socket = connectTls({ host: '127.0.0.1', port: tls.port, ca: testCertificate.cert });
    let received = '';
    socket.on('data', (chunk) => {
      received += chunk.toString();
      if (received.endsWith('}')) socket.end();
    });
    socket.on('close', () => resolve(received));
    socket.on('error', reject);
    socket.write('LIST /v1/a HTTP/1.1\r\nHost: a\r\n\r\n');
  });
  expect(responseText).toContain('list a');
});

test('serves thousands of LIST requests on a few connections', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 4 });
  const one = (method: string): Promise<number> =>
    new Promise((resolve, reject) => {
      const sent = connectAndSend(agent, method, (status) => resolve(status));
      sent.on('error', reject);
    });
  let bad = 0;
  let left = 2000;
  await Promise.all(
    Array.from({ length: 4 }, async () => {
      while (left-- > 0) if ((await one(left % 10 === 0 ? 'GET' : 'LIST')) !== 200) bad += 1;
    }),
  );
  agent.destroy();
  expect(bad).toBe(0);
});

function connectAndSend(agent: Agent, method: string, done: (status: number) => void): ReturnType<typeof request> {
  const sent = request({ host: '127.0.0.1', port: plain.port, method, path: '/v1/x', agent }, (received) => {
    received.resume();
    received.on('end', () => done(received.statusCode ?? 0));
  });
  sent.end();
  return sent;
}
