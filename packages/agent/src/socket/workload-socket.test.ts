// test/compatibility/spiffe checks the encodings against go-spiffe and Envoy.
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, compressionAlgorithms, credentials, Metadata, type MethodDefinition, status } from '@grpc/grpc-js';
import { RequestError } from '@lockstep/client/request-error';
import type { SpiffeBundle } from '@lockstep/client/rotation/trust-bundle';
import { Secret } from '@lockstep/contract/secret';
import { SignJWT } from 'jose';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createSvidLogin } from '../relay/svid-login.ts';
import { buildLoginFields } from '../login/login-methods.ts';
import type { SpiffeIdentity } from './identity.ts';
import { inputBurstBytes, inputBytesPerSecond } from './limits.ts';
import { callsMax } from './call-admission.ts';
import { jwtAudienceSetsMax } from './jwt-svids.ts';
import { envoySecret, streamSecrets, workloadApi } from './messages.ts';
import { openWorkloadSocket, connectionsMax, requestBytesMax, requestFieldsMax } from './workload-socket.ts';

const spiffeId = 'spiffe://example.org/web';
const keys = {
  'example.org': generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  'other.org': generateKeyPairSync('ec', { namedCurve: 'P-256' }),
};
const pollOptions = { timeout: 10_000 };
const header = Metadata.fromHttp2Headers({ 'workload.spiffe.io': 'true' });
const pem = (content: string): string => `-----BEGIN CERTIFICATE-----\n${btoa(content)}\n-----END CERTIFICATE-----\n`;
const createBundle = (domain: keyof typeof keys): SpiffeBundle => ({
  keys: [
    { use: 'x509-svid', x5c: [btoa(`root of ${domain}`)] },
    { ...keys[domain].publicKey.export({ format: 'jwk' }), use: 'jwt-svid', kid: 'k' },
  ],
});
const identity: SpiffeIdentity = {
  spiffeId,
  chainPem: pem('leaf') + pem('intermediate'),
  keyPem: Secret.fromText(pem('key')),
  expiresMs: 3_600_000,
  bundles: new Map([
    ['example.org', createBundle('example.org')],
    ['other.org', createBundle('other.org')],
  ]),
};
const sign = (claims: object, domain: keyof typeof keys = 'example.org'): Promise<string> =>
  new SignJWT({ ...claims }).setProtectedHeader({ alg: 'ES256', kid: 'k' }).sign(keys[domain].privateKey);

async function open() {
  const root = mkdtempSync(join(tmpdir(), 'lockstep-socket-'));
  // The socket's path is too long to be an address, so clients connect through a link.
  const directory = join(root, 'd'.repeat(process.platform === 'linux' ? 200 : 1));
  mkdirSync(directory);
  const path = join(root, 'link');
  symlinkSync(join(directory, 'socket'), path);
  const state = {
    identity: identity as SpiffeIdentity | undefined,
    nowMs: 0,
    mintCount: 0,
    beforeMint: async () => {},
  };
  const options = {
    directory,
    now: () => state.nowMs,
    getIdentity: () => state.identity,
    mintJwt: async (aud: readonly string[]) => {
      state.mintCount += 1;
      await state.beforeMint();
      return Secret.fromText(await sign({ sub: spiffeId, aud, exp: state.nowMs / 1_000 + 100 }));
    },
  };
  const socket = await openWorkloadSocket(options);
  const clients: Client[] = [];
  const createClient = (): Client => {
    clients.push(new Client(`unix://${path}`, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 }));
    return clients.at(-1)!;
  };
  onTestFinished(async () => {
    for (const client of clients) client.close();
    await socket.close();
    rmSync(root, { recursive: true });
  });
  const client = createClient();
  const stream = <Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    metadata = header,
    via = client,
  ) => {
    const call = via.makeBidiStreamRequest(method.path, method.requestSerialize, method.responseDeserialize, metadata);
    call.on('error', () => undefined).write(request);
    if (!method.requestStream) call.end();
    const responses = call[Symbol.asyncIterator]();
    return { call, next: async (): Promise<Response> => (await responses.next()).value };
  };
  const fetchJwt = async (...audience: string[]): Promise<string | undefined> =>
    (await stream(workloadApi.fetchJwtSvid, { audience, spiffeId: '' }).next()).svids[0]?.token;
  return { state, options, socket, path, createClient, stream, fetchJwt };
}

describe('the Workload API', () => {
  it.each([[{}], [{ 'workload.spiffe.io': 'false' }]])('refuses every call with the headers %j', async (headers) => {
    const { stream, state } = await open();
    const request = { audience: 'a', spiffeId: '', token: '' };
    for (const { path } of Object.values(workloadApi))
      await expect(
        stream({ ...workloadApi.validateJwtSvid, path }, request, Metadata.fromHttp2Headers(headers)).next(),
      ).rejects.toThrow('3 INVALID_ARGUMENT: the header');
    expect(state.mintCount).toBe(0);
  });

  it('streams each change once, and keeps federated roots separate', async () => {
    const { stream, state, socket } = await open();
    const svids = stream(workloadApi.fetchX509Svid, {});
    expect(await svids.next()).toEqual({
      svids: [
        {
          spiffeId,
          chain: Buffer.from('leafintermediate'),
          key: Buffer.from('key'),
          bundle: Buffer.from('root of example.org'),
        },
      ],
      federatedBundles: [{ key: 'spiffe://other.org', value: Buffer.from('root of other.org') }],
    });
    socket.notify();
    state.identity = { ...identity, bundles: new Map([...identity.bundles, ['other.org', { keys: [] }]]) };
    socket.notify();
    expect((await svids.next()).federatedBundles).toEqual([]);
  });

  it('does not update all streams in one turn of the event loop', async () => {
    const { stream, state, socket } = await open();
    const streams = Array.from({ length: 20 }, () => stream(workloadApi.fetchX509Svid, {}));
    await Promise.all(streams.map(({ next }) => next()));
    let buildCount = 0;
    Object.defineProperty(state, 'identity', {
      get: () => {
        buildCount++;
        return { ...identity, chainPem: pem('new') };
      },
    });
    socket.notify();
    await new Promise((resolve) => setImmediate(resolve));
    expect(buildCount).toBeLessThan(3);
    for (const { next } of streams) expect(String((await next()).svids[0]?.chain)).toBe('new');
  });

  it('serves no SVID before the first one or after its expiry, but still serves bundles', async () => {
    const { stream, state } = await open();
    state.nowMs = identity.expiresMs;
    await expect(stream(workloadApi.fetchX509Svid, {}).next()).rejects.toThrow('has expired');
    expect((await stream(workloadApi.fetchX509Bundles, {}).next()).bundles).toHaveLength(2);
    state.identity = undefined;
    await expect(stream(workloadApi.fetchX509Svid, {}).next()).rejects.toMatchObject({ code: status.UNAVAILABLE });
  });

  it("refuses a JWT-SVID without an audience, or for another workload's ID", async () => {
    const { stream, fetchJwt, state } = await open();
    for (const audience of [[], [''], ['a'.repeat(5_000)]])
      await expect(fetchJwt(...audience)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
    const request = { audience: ['a'], spiffeId: 'spiffe://example.org/admin' };
    await expect(stream(workloadApi.fetchJwtSvid, request).next()).rejects.toMatchObject({
      code: status.PERMISSION_DENIED,
    });
    expect(state.mintCount).toBe(0);
  });

  it('reuses a JWT-SVID for half of its lifetime, and during an outage until it expires', async () => {
    const { fetchJwt, state } = await open();
    const first = await fetchJwt('a', 'b');
    state.nowMs = 49_000;
    expect(await fetchJwt('b', 'a')).toBe(first);
    state.nowMs = 50_000;
    await expect.poll(() => fetchJwt('a', 'b'), pollOptions).not.toBe(first);
    const second = await fetchJwt('a', 'b');
    state.beforeMint = () => Promise.reject(new Error('no node responds'));
    state.nowMs = 149_000;
    expect(await fetchJwt('a', 'b')).toBe(second);
    state.nowMs = 150_000;
    await expect(fetchJwt('a', 'b')).rejects.toThrow('14 UNAVAILABLE: no node responds');
  });

  it("tells a relay's login whether the cluster has denied the JWT-SVID, or has only failed", async () => {
    const { path, state } = await open();
    const logIn = (code: 'denied' | 'unavailable'): Promise<unknown> => {
      state.beforeMint = () => Promise.reject(new RequestError({ kind: 'refused', code, message: code }));
      return buildLoginFields(createSvidLogin('orders', path)).catch((error: unknown) => error);
    };
    expect(await logIn('denied')).toMatchObject({ code: 'denied' });
    expect(await logIn('unavailable')).not.toMatchObject({ code: 'denied' });
    rmSync(path);
    expect(await logIn('unavailable')).toMatchObject({ code: 'denied' });
  });

  it('does not reuse a JWT-SVID whose key has left the bundle', async () => {
    const { fetchJwt, state } = await open();
    const first = await fetchJwt('a');
    state.identity = { ...identity, bundles: new Map() };
    expect(await fetchJwt('a')).not.toBe(first);
  });

  const valid = { sub: spiffeId, aud: 'a', exp: 100 };
  it.each([
    ['without an expiry', { ...valid, exp: undefined }, 'example.org'],
    ['that has expired', { ...valid, exp: 0 }, 'example.org'],
    ['for another audience', { ...valid, aud: 'b' }, 'example.org'],
    ['that a federated domain signed for ours', valid, 'other.org'],
    ['of an unknown domain', { ...valid, sub: 'spiffe://third.org/web' }, 'example.org'],
    ['whose subject is no SPIFFE ID', { ...valid, sub: 'https://example.org/web' }, 'example.org'],
    ['whose subject has a relative segment', { ...valid, sub: `${spiffeId}/../admin` }, 'example.org'],
  ] as const)('rejects a JWT-SVID %s', async (_, claims, domain) => {
    const { stream } = await open();
    const validate = (token: string, audience = 'a') => stream(workloadApi.validateJwtSvid, { audience, token }).next();
    expect(await validate(await sign(valid))).toMatchObject({ spiffeId });
    await expect(validate(await sign(claims, domain))).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
    await expect(validate(await sign(claims, domain), '')).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
  });
});

describe('the secret discovery service', () => {
  const request = { resourceNames: ['ROOTCA'], responseNonce: '' };

  it("serves only the domain's own roots as ROOTCA, and does not answer an acknowledgement", async () => {
    const { call, next } = (await open()).stream(streamSecrets, request, new Metadata());
    const { resources, nonce } = await next();
    expect(String(envoySecret.decode(resources[0]!.value).validation?.trustedCa?.inlineBytes)).toBe(
      pem('root of example.org'),
    );
    call.write({ ...request, responseNonce: nonce });
    call.write({ resourceNames: ['ROOTCA', 'default'], responseNonce: nonce });
    expect((await next()).resources).toHaveLength(2);
  });

  it("refuses another workload's name, and never sends an empty list of roots", async () => {
    const { stream, state } = await open();
    await expect(
      stream(streamSecrets, { ...request, resourceNames: ['spiffe://example.org/admin'] }).next(),
    ).rejects.toThrow('unknown secret');
    state.identity = { ...identity, bundles: new Map() };
    await expect(stream(streamSecrets, request).next()).rejects.toThrow('no root certificate');
  });
});

describe("a workload's flood", () => {
  it('of connections is refused on its own socket only', async () => {
    const flooded = await open();
    const other = await open();
    const connections = Array.from({ length: connectionsMax + 1 }, () =>
      connect(flooded.path)
        .on('error', () => undefined)
        .resume(),
    );
    await Promise.race(connections.map((connection) => once(connection, 'close')));
    expect((await other.stream(workloadApi.fetchX509Svid, {}).next()).svids).toHaveLength(1);
  });

  it('of streams is limited across its connections, until one ends', async () => {
    const { stream, createClient } = await open();
    const streams = Array.from({ length: callsMax }, () => stream(workloadApi.fetchX509Bundles, {}));
    await Promise.all(streams.map(({ next }) => next()));
    const second = createClient();
    const call = () => stream(workloadApi.fetchX509Bundles, {}, header, second).next();
    await expect(call()).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    streams[0]?.call.cancel();
    await expect.poll(call, pollOptions).toHaveProperty('bundles');
  });

  it('of ended calls is limited, if it never closes their streams', async () => {
    const { path, fetchJwt } = await open();
    const session = connectHttp2('http://localhost', { createConnection: () => connect(path) });
    onTestFinished(() => session.destroy());
    const headers = { ':method': 'POST', ':path': streamSecrets.path, 'content-type': 'application/grpc' };
    const sendOversizedHeader = (): Promise<unknown> => {
      const stream = session.request(headers).on('error', () => undefined);
      stream.write(Buffer.from('00ffffff00', 'hex'));
      return once(stream, 'response');
    };
    await Promise.all(Array.from({ length: callsMax }, sendOversizedHeader));
    await expect(fetchJwt('a')).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  });

  it('of compressed messages is refused before they are inflated', async () => {
    const { path, stream } = await open();
    const options = { 'grpc.default_compression_algorithm': compressionAlgorithms.gzip };
    const client = new Client(`unix://${path}`, credentials.createInsecure(), options);
    onTestFinished(() => client.close());
    const response = stream(workloadApi.fetchX509Svid, {}, header, client).next();
    await expect(response).rejects.toMatchObject({ code: status.UNIMPLEMENTED });
  });

  it('of JWT requests keeps one request to Lockstep in flight', async () => {
    const { fetchJwt, state } = await open();
    state.beforeMint = () => new Promise(() => undefined);
    const requests = Array.from({ length: jwtAudienceSetsMax + 1 }, (_, index) => fetchJwt(`${index}`));
    await expect(Promise.race(requests)).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    await expect.poll(() => state.mintCount, pollOptions).toBe(1);
  });

  it('of fields is refused before they are decoded', async () => {
    const { fetchJwt } = await open();
    expect(await fetchJwt(...Array(requestFieldsMax).fill('a'))).toBeDefined();
    await expect(fetchJwt(...Array(requestFieldsMax + 1).fill('a'))).rejects.toThrow('Error deserializing request');
  });

  it('of large messages is refused or slowed down', async () => {
    const { stream } = await open();
    const send = (bytes: number) =>
      stream(workloadApi.validateJwtSvid, { audience: 'a', token: 'a'.repeat(bytes) }).next();
    await expect(send(requestBytesMax)).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    const startMs = performance.now();
    // Each message is charged twice: as input, and when it is decoded.
    for (let count = 0; count < 6; count++) await expect(send(120_000)).rejects.toThrow('longer than');
    expect(performance.now() - startMs).toBeGreaterThan(
      ((11 * 120_000 - inputBurstBytes) / inputBytesPerSecond) * 1_000,
    );
  });
});

it.each([
  ['RST_STREAM', '000004 03 00 00000001 00000002'],
  ['GOAWAY', '000008 07 00 00000000 00000000 00000001'],
])('survives a %s frame in the read that opens a stream', async (_, frame) => {
  const { path, fetchJwt } = await open();
  // RFC 9113, section 4.1: length, type, flags, stream and payload.
  const frames = ['000000 04 00 00000000', '000006 01 04 00000001 838684010161', frame];
  const connection = connect(path).on('error', () => undefined);
  connection.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  connection.resume().end(Buffer.from(frames.join('').replaceAll(' ', ''), 'hex'));
  await once(connection, 'close');
  expect(await fetchJwt('a')).toBeDefined();
});

it("accepts the socket's path as the authority", async () => {
  const { path, stream } = await open();
  const client = new Client(`unix://${path}`, credentials.createInsecure(), { 'grpc.default_authority': path });
  onTestFinished(() => client.close());
  expect((await stream(workloadApi.fetchX509Svid, {}, header, client).next()).svids).toHaveLength(1);
});

it('survives an error message that quotes half of a surrogate pair', async () => {
  const { stream } = await open();
  const discovery = stream(streamSecrets, { resourceNames: [`${'a'.repeat(99)}😀`], responseNonce: '' });
  await expect(discovery.next()).rejects.toThrow('unknown secret');
  const token = [{ alg: 'ES256', crit: ['\uD800'] }, { sub: spiffeId }, {}]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  await expect(stream(workloadApi.validateJwtSvid, { audience: 'a', token }).next()).rejects.toThrow('is not valid');
});

it('replaces the socket of a previous process, which then cannot remove it', async () => {
  const { options, socket, stream } = await open();
  const successor = await openWorkloadSocket(options);
  onTestFinished(successor.close);
  await socket.close();
  expect((await stream(workloadApi.fetchX509Svid, {}).next()).svids).toHaveLength(1);
});
