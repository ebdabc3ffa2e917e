// A tenant chooses the servers. The tests against BIND and moto are in test/integration/api/public-ca.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { AddressDeniedError } from '@lockstep/contract/outbound-network';
import { Secret } from '@lockstep/contract/secret';
import { createTestNetwork } from '@lockstep/net/restricted-network.fixture';
import { decode, encode, type Packet } from 'dns-packet';
import { describe, expect, it, onTestFinished } from 'vitest';
import { headerOffsets, responseRecordsMax } from './decode-message.ts';
import { prefixLength } from './exchange.ts';
import { findChallengeName, findNameServers, findServerWithoutValue } from './lookups.ts';
import { addTxtValue, type DnsCall, type DnsProvider } from './provider.ts';

const name = 'a.example.com';
const txtRecord = { type: 'TXT', name, data: 'value' } as const;

const tenantCall: DnsCall = {
  environment: undefined,
  network: createTestNetwork('127.0.0.1'),
  fetch: () => Promise.reject(new Error('no request may be sent')),
  random: randomBytes,
  signal: new AbortController().signal,
};

/** Starts a server that sends the result of `respond`, if any, and closes the connection. Returns its address. */
async function startServer(respond: (request: Packet) => Buffer | undefined): Promise<string> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (request: Buffer) => {
      const response = respond(decode(request.subarray(2)));
      if (response !== undefined) socket.end(response);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${Object(server.address()).port}`;
}

function encodeResponse({ id }: Packet, fields: Packet): Buffer {
  return prefixLength(encode({ type: 'response', id, ...fields }));
}

function buildProvider(server: string): DnsProvider {
  const key = { tsigName: 'acme', tsigAlgorithm: 'hmac-sha256', tsigSecret: Secret.fromText('secret') } as const;
  return { kind: 'rfc2136', zone: 'example.com', server, ...key };
}

describe('address rules', () => {
  it('apply to every update and query', async () => {
    let requests = 0;
    const server = await startServer(() => Buffer.alloc(++requests));
    const call = { ...tenantCall, network: createTestNetwork() };
    await expect(addTxtValue(call, buildProvider(server), name, 'value')).rejects.toThrow(AddressDeniedError);
    await expect(findChallengeName(call, name, () => [server])).rejects.toThrow(AddressDeniedError);
    await expect(findNameServers(call, name, [server])).rejects.toThrow(AddressDeniedError);
    expect((await findServerWithoutValue(call, [server], name, 'value'))?.problem).toMatch('may not connect');
    expect(requests).toBe(0);
  });

  it("apply to the node's resolvers, whose addresses stay out of the error", async () => {
    await expect(findNameServers({ ...tenantCall, network: createTestNetwork() }, name, [])).rejects.toThrow(
      /^this namespace may not connect to the node's resolvers; set check_servers/,
    );
  });
});

describe("the node's AWS credentials", () => {
  const provider = { kind: 'route53', hostedZoneId: 'Z1', credentials: undefined, endpoint: '', region: '' } as const;

  it('are refused to a tenant', async () => {
    await expect(addTxtValue(tenantCall, provider, name, 'value')).rejects.toThrow('only the root namespace');
  });

  it('are never sent to a chosen endpoint', async () => {
    const rootCall = { ...tenantCall, environment: {} };
    const adding = addTxtValue(rootCall, { ...provider, endpoint: 'http://127.0.0.1:1' }, name, 'value');
    await expect(adding).rejects.toThrow("endpoint cannot receive the node's credentials");
  });
});

/**
 * Returns a response whose first record, an SSHFP with an unknown hash, makes dns-packet lose its offset. It would then
 * read each further record at offset 0, where the ID and `label` form a name, and an NSEC record with many types
 * follows.
 */
function buildRepeatingResponse(): Buffer {
  const label = Buffer.alloc(33);
  label.writeUInt8(label.length - 1);
  label.writeUInt16BE(0x8000, headerOffsets.flags);
  label.writeUInt16BE(responseRecordsMax, headerOffsets.answers);
  label.writeUInt16BE(44, 13);
  const types = Buffer.concat([Buffer.alloc(1), Buffer.alloc(257 * 16, 0xff)]);
  return prefixLength(Buffer.concat([label, Buffer.from([0, 0, 47, 0, 1, 0, 0, 0, 0]), prefixLength(types)]));
}

/** Replaces the start of a response's first name, after the length and the header, with a pointer to that name. */
function pointToItself(response: Buffer): Buffer {
  response.writeUInt16BE(0xc000 + 12, 2 + 12);
  return response;
}

describe('a query', () => {
  const manyRecords = Array.from({ length: responseRecordsMax + 1 }, () => txtRecord);
  const referral: Packet = { authorities: [{ type: 'NS', name, data: 'ns.example.net' }] };

  it.each<[string, (request: Packet) => Buffer, string]>([
    ['no response', () => Buffer.alloc(0), 'no answer'],
    ['half a response', (request) => encodeResponse(request, {}).subarray(0, 8), 'no answer'],
    ['another protocol', () => Buffer.from('SSH-2.0-OpenSSH\r\n'), 'a response of over 16384 bytes'],
    ['half a header', () => prefixLength(Buffer.alloc(5)), 'malformed'],
    ['another ID', ({ id = 0 }) => encodeResponse({ id: id ^ 1 }, { answers: [txtRecord] }), 'malformed'],
    ['too many records', (request) => encodeResponse(request, { answers: manyRecords }), 'malformed'],
    ['a loop of pointers', (request) => pointToItself(encodeResponse(request, { answers: [txtRecord] })), 'malformed'],
    ['a failure', (request) => encodeResponse(request, { flags: 2, answers: [txtRecord] }), 'SERVFAIL'],
    ['a referral', (request) => encodeResponse(request, referral), 'a referral'],
  ])('reports %s', async (_, respond, problem) => {
    const server = await startServer(respond);
    expect((await findServerWithoutValue(tenantCall, [server], name, 'value'))?.problem).toMatch(problem);
  });

  it('spends little time on a response whose records overlap', async () => {
    const server = await startServer(buildRepeatingResponse);
    const before = process.threadCpuUsage();
    expect((await findServerWithoutValue(tenantCall, [server], name, 'value'))?.problem).toMatch('malformed');
    expect(process.threadCpuUsage(before).user / 1_000).toBeLessThan(200);
  });

  it('ignores the value at another name', async () => {
    const server = await startServer((request) => encodeResponse(request, { answers: [txtRecord] }));
    expect(await findServerWithoutValue(tenantCall, [server], name, 'value')).toBeUndefined();
    expect(await findServerWithoutValue(tenantCall, [server], 'b.example.com', 'value')).toEqual({ server });
  });

  it('stops waiting for a silent server when its job ends', async () => {
    const job = new AbortController();
    const server = await startServer(() => {
      job.abort();
      return undefined;
    });
    await expect(findNameServers({ ...tenantCall, signal: job.signal }, name, [server])).rejects.toThrow('in time');
  });
});

describe('an update', () => {
  const shortRecord = { type: 'TSIG', name: 'acme', data: Buffer.from('\x0bhmac-sha256\x00short') } as const;

  it.each<[string, (request: Packet) => Packet]>([
    ['no signature', () => ({})],
    ["the request's own signature", (request) => ({ ...request, type: 'response' })],
    ['an incomplete signature', () => ({ additionals: [shortRecord] })],
  ])('rejects a success with %s', async (_, buildFields) => {
    const server = await startServer((request) => encodeResponse(request, buildFields(request)));
    await expect(addTxtValue(tenantCall, buildProvider(server), name, 'value')).rejects.toThrow('did not sign');
  });
});
