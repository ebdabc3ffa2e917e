import { connect as connectHttp2, type Settings } from 'node:http2';
import { createConnection, createServer, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import {
  Client,
  type ClientDuplexStream,
  credentials,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
} from '@grpc/grpc-js';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { type GrpcPeers, type GrpcPeersOptions, openGrpcPeers } from './grpc-peers.ts';
import { buildHelloFrame } from './handshake.ts';
import { frameBytesMax, peerRequestBytesMax, snapshotChunkBytesMax } from './limits.ts';
import { appendQueueBytesMax } from './sending-stream.ts';
import { streamsPerConnectionMax, unauthenticatedPeerConnectionsMax } from './peer-server.ts';
import { encodeHello } from './hello.ts';
import { encodeMessages } from './peer-codec.ts';
import type { PeerLogEvent } from './peer-log.ts';
import { passThroughBuffer, pullSnapshotMethodPath, receiveMethodPath, toBuffer } from './peer-method.ts';
import { computeKeyPin } from './peer-pin.ts';
import type { EpochProof, PeerAddress, PeerMessage, RejectionByPeer } from './peers.ts';
import type { SnapshotSource } from './snapshot-transfer.ts';
import { generateTestCertificates, hasOpenssl, type TestTls } from './test-certificates.fixture.ts';

const n1 = NodeId(1);
const n2 = NodeId(2);
const n3 = NodeId(3);

interface TestNode extends GrpcPeers {
  readonly node: NodeId;
  readonly received: { from: NodeId; messages: readonly PeerMessage[] }[];
  readonly disconnected: NodeId[];
  readonly incarnations: Map<NodeId, number>;
  /** Connection refusals that this node received because it was removed or its disk was replaced. */
  readonly fencingRefusals: { by: NodeId; refusal: RejectionByPeer; proof: Uint8Array | undefined }[];
  readonly log: PeerLogEvent[];
}

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

let getTls = (_node: NodeId): TestTls => ({ caPem: '', certPem: '', keyPem: '' });
let unknownTls: TestTls;
const pins = new Map<NodeId, string>();

/** Returns a node's address and the hash of its TLS public key. */
function at(node: NodeId, port: number): PeerAddress {
  return { node, address: `127.0.0.1:${port}`, pin: pins.get(node) ?? expect.unreachable() };
}

beforeAll(() => {
  if (!hasOpenssl) return;
  const certificates = generateTestCertificates('n1', 'n2', 'n3', 'unknown');
  const getCertificate = (name: string): TestTls => certificates.get(name) ?? expect.unreachable(name);
  getTls = (node) => getCertificate(`n${node}`);
  for (const node of [n1, n2, n3]) pins.set(node, computeKeyPin(getTls(node).certPem));
  unknownTls = getCertificate('unknown');
});

beforeEach((context) => {
  if (!hasOpenssl) context.skip('openssl is required to generate certificates');
});

const noSnapshots: SnapshotSource = { read: (_id, _offset, _bytesMax, done) => done(undefined) };

async function start(node: NodeId, options: Partial<GrpcPeersOptions> = {}): Promise<TestNode> {
  const received: TestNode['received'] = [];
  const disconnected: NodeId[] = [];
  const incarnations: TestNode['incarnations'] = new Map();
  const fencingRefusals: TestNode['fencingRefusals'] = [];
  const log: PeerLogEvent[] = [];
  const opened = await openGrpcPeers({
    self: { node, clusterId: 'c1', incarnation: 100 + node },
    listen: { host: '127.0.0.1', port: 0 },
    tls: getTls(node),
    events: {
      onMessages: (from, messages) => received.push({ from, messages }),
      onDisconnected: (from) => disconnected.push(from),
      onIncarnation: (from, incarnation) => incarnations.set(from, incarnation),
      onRefused: (by, refusal, proof) => fencingRefusals.push({ by, refusal, proof }),
      proveRefusal: (to, { kind }) => (kind === 'removed' ? Buffer.of(0xff, to) : undefined),
    },
    snapshot: noSnapshots,
    log: (event) => log.push(event),
    ...options,
  });
  cleanups.push(() => opened.peers.close());
  return { ...opened, node, received, disconnected, incarnations, fencingRefusals, log };
}

function connectAll(...nodes: readonly TestNode[]): void {
  const addresses = nodes.map(({ node, port }) => at(node, port));
  for (const { peers } of nodes) peers.setPeers(addresses);
}

const until = (condition: () => unknown): Promise<unknown> => expect.poll(condition, { interval: 5 }).toBeTruthy();

function isConnected(node: TestNode, to: NodeId): boolean {
  const isUp = (direction: string): boolean => {
    const events = node.log.filter(
      (event) => 'direction' in event && event.direction === direction && event.node === to,
    );
    return events.at(-1)?.kind === 'connected';
  };
  return isUp('sending') && isUp('receiving');
}

async function startPair(options: Partial<GrpcPeersOptions> = {}): Promise<readonly [TestNode, TestNode]> {
  const a = await start(n1, options);
  const b = await start(n2, options);
  connectAll(a, b);
  await until(() => isConnected(a, n2) && isConnected(b, n1));
  return [a, b];
}

function heartbeat(from: NodeId, to: NodeId, readPosition: number): PeerMessage {
  return { kind: 'raft', message: { type: 'heartbeat', from, to, term: Term(1), commit: LogIndex(0), readPosition } };
}

function append(from: NodeId, to: NodeId, bytes: number): PeerMessage {
  const entry = {
    index: LogIndex(1),
    term: Term(1),
    type: 'transactions' as const,
    data: new Uint8Array(bytes).fill(7),
  };
  const prev = { prevIndex: LogIndex(0), prevTerm: Term(0), commit: LogIndex(0) };
  return { kind: 'raft', message: { type: 'append', from, to, term: Term(1), ...prev, entries: [entry] } };
}

/** Creates a raw gRPC client that can violate the peer protocol. */
function rawClient(port: number, tls: TestTls): Client {
  const secure = credentials.createSsl(Buffer.from(tls.caPem), Buffer.from(tls.keyPem), Buffer.from(tls.certPem), {
    checkServerIdentity: () => undefined,
  });
  const client = new Client(`127.0.0.1:${port}`, secure, { 'grpc.ssl_target_name_override': 'any' });
  cleanups.push(() => client.close());
  return client;
}

function rawReceive(port: number, tls: TestTls): ClientDuplexStream<Buffer, Buffer> {
  const call = rawClient(port, tls).makeBidiStreamRequest(receiveMethodPath, passThroughBuffer, passThroughBuffer);
  call.on('error', () => undefined);
  cleanups.push(() => call.cancel());
  return call;
}

/** Resolves with the call's error message, in the form `code details`. */
function waitForError(call: ClientDuplexStream<Buffer, Buffer>): Promise<string> {
  return new Promise((resolve) => {
    call.on('data', () => undefined);
    call.on('error', (error: Error) => resolve(error.message));
    call.on('end', () => undefined);
  });
}

function listRefusals(node: TestNode): readonly string[] {
  return node.log.flatMap((event) => (event.kind === 'refused' ? [`${event.node ?? 'nobody'}: ${event.reason}`] : []));
}

/** Asserts that messages are still delivered in both directions. */
async function expectConnectivity(a: TestNode, b: TestNode): Promise<void> {
  await until(() => isConnected(a, b.node) && isConnected(b, a.node));
  a.peers.send(b.node, [heartbeat(a.node, b.node, 424_242)]);
  b.peers.send(a.node, [heartbeat(b.node, a.node, 424_242)]);
  const arrived = (node: TestNode): boolean => JSON.stringify(node.received).includes('424242');
  await until(() => arrived(a) && arrived(b));
}

describe('gRPC peers refuse', () => {
  test('a connection without TLS, one without a certificate, one with a key that is not pinned', async () => {
    const [a, b] = await startPair();
    const plain = createConnection(a.port, '127.0.0.1', () => plain.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'));
    await new Promise<void>((resolve) => plain.on('close', () => resolve()).on('error', () => undefined));
    const { caPem } = getTls(n1);
    await connectUntilClosed({ port: a.port, ca: caPem, ALPNProtocols: ['h2'] });
    expect(await waitForError(rawReceive(a.port, unknownTls))).toMatch(/UNAVAILABLE/);
    expect(listRefusals(a)).toEqual([
      expect.stringMatching(/^nobody: TLS: /),
      'nobody: no certificate was presented',
      'nobody: the certificate holds the key of no known node',
    ]);
    await expectConnectivity(a, b);
  });

  test('a certificate from another CA with a matching name, and TLS 1.2', async () => {
    const [a, b] = await startPair();
    const other = generateTestCertificates('n2').get('n2') ?? expect.unreachable();
    await connectUntilClosed({
      port: a.port,
      ca: getTls(n1).caPem,
      cert: other.certPem,
      key: other.keyPem,
      ALPNProtocols: ['h2'],
    });
    const { caPem, certPem, keyPem } = getTls(n2);
    await connectUntilClosed({ port: a.port, ca: caPem, cert: certPem, key: keyPem, maxVersion: 'TLSv1.2' });
    expect(listRefusals(a)).toEqual([
      'nobody: the certificate holds the key of no known node',
      'nobody: TLS: unsupported protocol',
    ]);
    await expectConnectivity(a, b);
  });

  test('a server that holds another node’s key', async () => {
    const a = await start(n1);
    const impostor = await start(n2, { tls: getTls(n3) });
    connectAll(a, impostor);
    await until(() =>
      a.log.some((event) => event.kind === 'disconnected' && /does not hold the key of node 2/.test(event.reason)),
    );
    expect(a.received).toEqual([]);
  });

  test('a server with an unknown key, but fetch its epoch proof', async () => {
    const proofs = new Map<NodeId, EpochProof>();
    const proof = { epoch: 7, mac: 'ab'.repeat(32) };
    const silent = { onMessages: () => undefined, onDisconnected: () => undefined };
    const a = await start(n1, { events: { ...silent, onEpochProof: (from, given) => proofs.set(from, given) } });
    const b = await start(n3, { tls: unknownTls, events: { ...silent, getEpochProof: () => proof } });
    a.peers.setPeers([at(n2, b.port)]);
    await until(() => proofs.size);
    expect([...proofs]).toEqual([[n2, proof]]);
    expect([...a.log, ...b.log].filter(({ kind }) => kind === 'connected')).toEqual([]);
  });

  test('a malformed hello, or one with the wrong cluster, node or protocol version', async () => {
    const [a, b] = await startPair();
    const hello = { clusterId: 'c1', node: n3, incarnation: 103, versionMin: 4, versionMax: 4 };
    const refused = async (frame: Uint8Array): Promise<string> => {
      const call = rawReceive(a.port, getTls(n3));
      call.write(toBuffer(frame));
      return waitForError(call);
    };
    a.peers.setPeers([at(n2, b.port)]);
    expect(await refused(encodeHello(hello))).toMatch(/UNAVAILABLE/);
    expect(listRefusals(a)).toEqual(['nobody: the certificate holds the key of no known node']);
    a.peers.setPeers([at(n2, b.port), at(n3, 1)]);
    expect(await refused(encodeHello({ ...hello, clusterId: 'c2' }))).toBe(
      '7 PERMISSION_DENIED: node 3 belongs to cluster "c2", not to "c1"',
    );
    expect(await refused(encodeHello({ ...hello, node: n2 }))).toBe(
      "7 PERMISSION_DENIED: the certificate is node 3's, but the hello says node 2",
    );
    const isOld = 'runs a build of Lockstep that is too old and must be upgraded';
    expect(await refused(encodeHello({ ...hello, versionMin: 1, versionMax: 3 }))).toBe(
      `9 FAILED_PRECONDITION: node 3 supports peer protocol 1 to 3, this node 4 to 4: that node ${isOld}`,
    );
    expect(await refused(encodeHello({ ...hello, versionMin: 5, versionMax: 9 }))).toBe(
      `9 FAILED_PRECONDITION: node 3 supports peer protocol 5 to 9, this node 4 to 4: this node ${isOld}`,
    );
    expect(await refused(Buffer.from('garbage'))).toBe('3 INVALID_ARGUMENT: peer frame: is not a hello');
    expect(await refused(Buffer.alloc(0))).toBe('3 INVALID_ARGUMENT: peer frame: ends within kind');
    expect(listRefusals(a)).toHaveLength(7);
    await expectConnectivity(a, b);
  });

  test('a node that came back with another disk', async () => {
    const [a, b] = await startPair();
    await b.peers.close();
    const wiped = await start(n2, { self: { node: n2, clusterId: 'c1', incarnation: 999 } });
    connectAll(a, wiped);
    await until(() =>
      listRefusals(a).some((reason) =>
        reason.endsWith('node 2 came back with another disk: it must join under a new id'),
      ),
    );
    expect(isConnected(a, n2)).toBe(false);
    await until(() => wiped.fencingRefusals.length > 0);
    expect(wiped.fencingRefusals[0]).toEqual({ by: n1, refusal: { kind: 'other-disk', incarnation: 999 } });
  });

  test('an incarnation that differs from the membership, even on first contact', async () => {
    const a = await start(n1);
    const wiped = await start(n2);
    wiped.peers.setPeers([at(n1, a.port)]);
    a.peers.setPeers([{ ...at(n2, wiped.port), incarnation: 77 }]);
    await until(() => wiped.fencingRefusals.length > 0);
    expect(wiped.fencingRefusals[0]).toEqual({ by: n1, refusal: { kind: 'other-disk', incarnation: 102 } });
    expect([...a.incarnations]).toEqual([]);
    expect(isConnected(a, n2)).toBe(false);
    a.peers.setPeers([{ ...at(n2, wiped.port), incarnation: 102 }]);
    await until(() => isConnected(a, n2));
    expect([...a.incarnations]).toEqual([[n2, 102]]);
  });

  test('a removed node, and notify it', async () => {
    const [a, b] = await startPair();
    const tombstone = { node: n2, pin: pins.get(n2) ?? expect.unreachable() };
    a.peers.setPeers([], { epoch: 3, index: 9, removed: [tombstone] });
    await until(() => b.fencingRefusals.length > 0);
    expect(b.fencingRefusals[0]).toEqual({
      by: n1,
      refusal: { kind: 'removed', epoch: 3, index: 9 },
      proof: Buffer.of(0xff, n2),
    });
    expect(listRefusals(a)).toContain('2: node 2 was removed from this cluster: it must join under a new id');
    b.peers.send(n1, [heartbeat(n2, n1, 1)]);
    a.peers.send(n2, [heartbeat(n1, n2, 1)]);
    expect([a.received, b.received]).toEqual([[], []]);
  });

  test('the old key of a node that has a new one', async () => {
    const [a, b] = await startPair();
    const renewed = { ...at(n2, b.port), pin: pins.get(n3) ?? expect.unreachable() };
    a.peers.setPeers([renewed]);
    await until(() => a.disconnected.length === 2);
    await until(() =>
      a.log.some((event) => event.kind === 'disconnected' && /does not hold the key of node 2/.test(event.reason)),
    );
    expect(isConnected(a, n2)).toBe(false);
  });

  test('a frame after the hello, and a request larger than any hello', async () => {
    const [a, b] = await startPair();
    a.peers.setPeers([at(n2, b.port), at(n3, 1)]);
    const call = rawReceive(a.port, getTls(n3));
    call.write(toBuffer(buildHelloFrame({ node: n3, clusterId: 'c1', incarnation: 103 })));
    call.write(toBuffer(encodeMessages([heartbeat(n3, n1, 1)])));
    expect(await waitForError(call)).toMatch(/sent a frame after its hello/);
    const large = rawReceive(a.port, getTls(n3));
    large.write(Buffer.alloc(peerRequestBytesMax + 1));
    expect(await waitForError(large)).toMatch(/RESOURCE_EXHAUSTED.*larger than max/);
    expect(a.received).toEqual([]);
    await expectConnectivity(a, b);
  });

  test('more streams per connection than advertised (enforced by nghttp2)', async () => {
    const [a, b] = await startPair();
    const { caPem, certPem, keyPem } = getTls(n2);
    const identity = { ca: caPem, cert: certPem, key: keyPem, checkServerIdentity: () => undefined };
    const session = connectHttp2(`https://127.0.0.1:${a.port}`, identity);
    cleanups.push(() => session.destroy());
    const settings = await new Promise<Settings>((resolve) => session.on('remoteSettings', resolve));
    expect(settings.maxConcurrentStreams).toBe(streamsPerConnectionMax);
    await expectConnectivity(a, b);
  });
});

describe('an invalid frame from a known node', () => {
  test.each([
    ['with malformed bytes', Buffer.from('not a frame'), /is not a frame of messages/],
    ['with a spoofed sender', toBuffer(encodeMessages([heartbeat(n3, n1, 1)])), /sent a message in the name of node 3/],
    ['for another node', toBuffer(encodeMessages([heartbeat(n2, n3, 1)])), /sent a message for node 3 to node 1/],
  ])('%s closes the stream and delivers nothing', async (_name, garbage, reason) => {
    const a = await start(n1);
    // This server uses node 2's key and sends a valid hello, followed by the invalid frame.
    const { caPem, certPem, keyPem } = getTls(n2);
    const keys = [{ private_key: Buffer.from(keyPem), cert_chain: Buffer.from(certPem) }];
    const server = new Server();
    const method = {
      requestSerialize: passThroughBuffer,
      requestDeserialize: passThroughBuffer,
      responseSerialize: passThroughBuffer,
      responseDeserialize: passThroughBuffer,
    };
    server.addService(
      { receive: { path: receiveMethodPath, requestStream: true, responseStream: true, ...method } },
      {
        receive: (call: ServerDuplexStream<Buffer, Buffer>) => {
          call.write(toBuffer(buildHelloFrame({ node: n2, clusterId: 'c1', incarnation: 102 })));
          call.write(garbage);
        },
      },
    );
    const port = await new Promise<number>((resolve, reject) => {
      const secure = ServerCredentials.createSsl(Buffer.from(caPem), keys, true);
      server.bindAsync('127.0.0.1:0', secure, (error, bound) => (error === null ? resolve(bound) : reject(error)));
    });
    cleanups.push(() => server.forceShutdown());
    a.peers.setPeers([at(n2, port)]);
    await until(() => a.disconnected.includes(n2));
    expect(a.log.find((event) => event.kind === 'disconnected')).toMatchObject({
      node: n2,
      reason: expect.stringMatching(reason),
    });
    expect(a.received).toEqual([]);
  });
});

describe('gRPC peers', () => {
  test('messages arrive whole, in order, one list for each send, in both directions', async () => {
    const [a, b] = await startPair();
    const sent = Array.from({ length: 200 }, (_, turn) => [heartbeat(n1, n2, turn), append(n1, n2, turn * 10)]);
    for (const messages of sent) a.peers.send(n2, messages);
    b.peers.send(n1, [heartbeat(n2, n1, 5)]);
    await until(() => b.received.length === sent.length && a.received.length === 1);
    expect(b.received).toEqual(sent.map((messages) => ({ from: n1, messages })));
    expect(a.received).toEqual([{ from: n2, messages: [heartbeat(n2, n1, 5)] }]);
  });

  test('split large batches into frames, and log and drop oversized messages', async () => {
    const [a, b] = await startPair();
    const half = Math.floor(frameBytesMax / 2);
    a.peers.send(n2, [append(n1, n2, half), append(n1, n2, half), append(n1, n2, frameBytesMax), heartbeat(n1, n2, 1)]);
    await until(() => b.received.flatMap(({ messages }) => messages).length === 3);
    expect(a.log.find((event) => event.kind === 'dropping')).toMatchObject({
      reason: expect.stringMatching(/fits no frame/),
    });
  });

  test('drop entries but not heartbeats for a slow reader, then close the stream', async () => {
    const a = await start(n1);
    a.peers.setPeers([at(n3, 1)]);
    const call = rawReceive(a.port, getTls(n3));
    call.write(toBuffer(buildHelloFrame({ node: n3, clusterId: 'c1', incarnation: 103 })));
    await new Promise<void>((resolve) => {
      call.once('data', () => {
        call.pause();
        resolve();
      });
    });
    const dropping = (): boolean => a.log.some((event) => event.kind === 'dropping');
    const entryBytes = 1_000_000;
    for (let sent = 0; sent < 2 * appendQueueBytesMax && !dropping(); sent += entryBytes) {
      a.peers.send(n3, [heartbeat(n1, n3, sent), append(n1, n3, entryBytes)]);
    }
    expect(dropping()).toBe(true);
    expect(a.disconnected).toEqual([]);
    const proposal: PeerMessage = { kind: 'propose', from: n1, id: 1, transactions: [new Uint8Array(entryBytes)] };
    for (let sent = 0; sent < 60 && a.disconnected.length === 0; sent++) a.peers.send(n3, [proposal]);
    expect(a.disconnected).toEqual([n3]);
    expect(a.log.at(-1)).toMatchObject({
      kind: 'disconnected',
      reason: expect.stringMatching(/^stalled with \d+ bytes queued$/),
    });
  });

  test('report a disconnect in both directions and reconnect after a restart', async () => {
    const [a, b] = await startPair();
    await b.peers.close();
    await until(() => a.disconnected.filter((node) => node === n2).length === 2);
    const again = await start(n2, { listen: { host: '127.0.0.1', port: b.port } });
    connectAll(a, again);
    await expectConnectivity(a, again);
  });

  test('reconnect without the backoff when a restarted peer connects', async () => {
    let failures = 0;
    // The jitter is subtracted, so every backoff but the first lasts an hour.
    const a = await start(n1, { random: () => (++failures > 1 ? -3_600_000 : 0) });
    const b = await start(n2);
    await b.peers.close();
    a.peers.setPeers([at(n2, b.port)]);
    await until(() => failures === 2);
    const again = await start(n2, { listen: { host: '127.0.0.1', port: b.port } });
    connectAll(a, again);
    await expectConnectivity(a, again);
  });

  test('detect a blackholed connection through keepalives', async () => {
    const a = await start(n1);
    const b = await start(n2);
    const silent = await startBlackholeProxy(b.port);
    a.peers.setPeers([at(n2, silent.port)]);
    b.peers.setPeers([at(n1, 1)]);
    await until(
      () => a.log.some((event) => event.kind === 'connected') && b.log.some((event) => event.kind === 'connected'),
    );
    silent.begin();
    // The default keepalive timeout of grpc-js would close the connection after 20 s.
    await expect.poll(() => [a.disconnected, b.disconnected], { timeout: 19_000 }).toEqual([[n2], [n1]]);
  });

  test('a proposal to a node that can’t be reached is reported as lost; a heartbeat is not', async () => {
    const a = await start(n1);
    a.peers.setPeers([at(n2, 1)]);
    a.peers.send(n2, [heartbeat(n1, n2, 1)]);
    await until(() => a.log.some((event) => event.kind === 'disconnected'));
    expect(a.disconnected).toEqual([]);
    const sealed = new Uint8Array(0);
    a.peers.send(n2, [{ kind: 'sealed', from: n1, sequence: 1, about: 'propose', id: 1, sealed }]);
    expect(a.disconnected).toEqual([]);
    await until(() => a.disconnected.length === 1);
  });

  test('disconnect a removed member and refuse its reconnects', async () => {
    const [a, b] = await startPair();
    a.peers.setPeers([]);
    const refusal = 'nobody: the certificate holds the key of no known node';
    await until(() => b.disconnected.length >= 2 && listRefusals(a).includes(refusal));
    a.peers.send(n2, [heartbeat(n1, n2, 1)]);
    b.peers.send(n1, [heartbeat(n2, n1, 1)]);
    expect([a.received, b.received]).toEqual([[], []]);
  });

  test('report the port number if it is in use', async () => {
    const a = await start(n1);
    await expect(start(n2, { listen: { host: '127.0.0.1', port: a.port } })).rejects.toMatchObject({
      code: 'failed-precondition',
      message: expect.stringMatching(new RegExp(`^peer port 127.0.0.1:${a.port} can't be opened`)),
    });
  });
});

describe('a snapshot over gRPC', () => {
  const bytes = Uint8Array.from({ length: 3 * snapshotChunkBytesMax + 17 }, (_, at) => (at * 31) % 251);
  const snapshot: SnapshotSource = {
    read: (id, offset, bytesMax, done) => {
      if (id !== 's1') done(undefined);
      else setImmediate(() => done({ data: bytes.subarray(offset, offset + bytesMax), total: bytes.length }));
    },
  };

  function pullAll(
    node: TestNode,
    id: string,
    offset: number,
  ): Promise<{ data: Buffer; offsets: number[]; error: string | undefined }> {
    return new Promise((resolve) => {
      const parts: Uint8Array[] = [];
      const offsets: number[] = [];
      node.pullSnapshot(n2, id, offset, {
        onChunk: (data, at, total, next) => {
          expect(total).toBe(bytes.length);
          parts.push(data);
          offsets.push(at);
          setImmediate(next);
        },
        onEnd: (error) => resolve({ data: Buffer.concat(parts), offsets, error: error?.message }),
      });
    });
  }

  test('arrives in order from any offset, or fails if it is missing', async () => {
    const [a] = await startPair({ snapshot });
    const whole = await pullAll(a, 's1', 0);
    expect(whole.error).toBeUndefined();
    expect(whole.offsets).toEqual([0, 1, 2, 3].map((chunk) => chunk * snapshotChunkBytesMax));
    expect(whole.data.equals(bytes)).toBe(true);
    const rest = await pullAll(a, 's1', 1000);
    expect(rest.data.equals(bytes.subarray(1000))).toBe(true);
    expect(await pullAll(a, 's1', bytes.length)).toMatchObject({ offsets: [], error: undefined });
    expect((await pullAll(a, 's1', bytes.length + 1)).error).toMatch(/has no bytes at/);
    expect((await pullAll(a, 's2', 0)).error).toBe('snapshot pull failed: snapshot "s2" has no bytes at 0 here');
  });

  test('handles a non-member source, a stopped source and cancellation', async () => {
    const [a, b] = await startPair({ snapshot });
    const ends: string[] = [];
    const onEnd = (error?: Error): void => void ends.push(error?.message ?? 'ok');
    a.pullSnapshot(n3, 's1', 0, { onChunk: () => undefined, onEnd });
    await until(() => ends.length === 1);
    expect(ends).toEqual(['node 3 is not a member']);
    const firstChunk = new Promise<() => void>((resolve) => {
      const pull = a.pullSnapshot(n2, 's1', 0, { onChunk: () => resolve(() => pull.cancel()), onEnd });
    });
    (await firstChunk)();
    a.pullSnapshot(n2, 's1', 0, { onChunk: () => void b.peers.close(), onEnd });
    await until(() => ends.length === 2);
    expect(ends[1]).toMatch(/^snapshot pull failed: /);
  });

  test('a garbage request is refused', async () => {
    const [a, b] = await startPair({ snapshot });
    const call = rawClient(a.port, getTls(n2)).makeServerStreamRequest(
      pullSnapshotMethodPath,
      passThroughBuffer,
      passThroughBuffer,
      Buffer.from('garbage'),
    );
    const message = await new Promise<string>((resolve) =>
      call.on('error', (error: Error) => resolve(error.message)).on('data', () => undefined),
    );
    expect(message).toBe('3 INVALID_ARGUMENT: peer frame: is not a snapshot request');
    await expectConnectivity(a, b);
  });
});

test('idle unauthenticated connections cannot lock out a member', async () => {
  const a = await start(n1);
  const silent: Socket[] = [];
  cleanups.push(() => {
    for (const socket of silent) socket.destroy();
  });
  for (let count = 0; count < 300; count += 1) {
    const socket = createConnection(a.port, '127.0.0.1');
    silent.push(socket.on('error', () => undefined));
    await new Promise((resolve) => socket.once('connect', resolve));
  }
  const b = await start(n2);
  connectAll(a, b);
  await until(() => isConnected(a, n2) && isConnected(b, n1));
  // The member must connect before the idle connections time out.
  const left = silent.filter(({ closed }) => !closed).length;
  expect(left).toBeGreaterThan(0);
  expect(left).toBeLessThanOrEqual(unauthenticatedPeerConnectionsMax);
});

/** Connects and waits until the other side has closed the connection. */
function connectUntilClosed(options: ConnectionOptions): Promise<void> {
  return new Promise((resolve) => {
    const socket = connectTls({ host: '127.0.0.1', checkServerIdentity: () => undefined, ...options });
    socket.on('error', () => undefined);
    socket.on('close', () => resolve());
    socket.resume();
  });
}

/** Starts a TCP proxy that stops forwarding after `begin`, without closing connections. */
async function startBlackholeProxy(to: number): Promise<{ readonly port: number; readonly begin: () => void }> {
  const sockets: Socket[] = [];
  const server = createServer((near) => {
    const far = createConnection(to, '127.0.0.1');
    near.pipe(far);
    far.pipe(near);
    for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : 0,
    begin: () => {
      // Stop forwarding new connections too, so that they hang.
      server.removeAllListeners('connection');
      for (const socket of sockets) socket.unpipe().pause();
    },
  };
}
