import { open } from 'node:fs/promises';
import { type Client, openClient, openHttpClient, requireApplied } from '@lockstep/client';
import { Raft } from '@lockstep/core/raft/raft';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ hasKv: true, workers: 0 });
  await node.data('PUT', 'secret/data/app', { data: { a: 'b' } });
});
afterAll(() => node.close());

describe.each(['HTTP', 'gRPC'])('a batch over %s', (protocol) => {
  let client: Client;
  beforeAll(() => {
    const token = node.rootToken;
    client =
      protocol === 'HTTP'
        ? openHttpClient({ addresses: [node.http], token })
        : openClient({ addresses: [`http://${node.grpc}`], token });
    return client.close;
  });

  test('gives each item its own token, wrapping, idempotency key and audit lines', async () => {
    const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
    const token: string = JSON.parse(created.text).auth.client_token;
    const path = `secret/data/${protocol}`;
    const write = () => client.request('write', path, { data: { a: 'b' } }, { idempotencyKey: protocol });
    const start = node.audited.length;
    const outcomes = await Promise.all([
      client.request('read', 'secret/data/app'),
      client.request('read', 'secret/data/app', {}, { token }),
      client.request('read', 'secret/data/app', {}, { token: '' }),
      client.request('read', 'secret/data/app', {}, { wrapSeconds: 60 }),
      write(),
    ]);
    expect(outcomes).toMatchObject([
      { data: { data: { a: 'b' } } },
      { code: 'denied' },
      { code: 'denied', subcode: 'missing-token' },
      { wrapped: { ttlSeconds: 60 } },
      { data: { version: 1 } },
    ]);
    const lines = node.audited
      .slice(start)
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(new Set(lines.filter(({ type }) => type === 'response').map(({ request }) => request.id)).size).toBe(5);
    const [repeated] = await Promise.all([write(), client.request('read', path)]);
    expect(repeated).toMatchObject({ data: { version: 1 } });
  });

  test('does not overload the node with a burst of calls', async () => {
    const read = () => client.request('read', 'secret/data/app', {}, { deadlineMs: 60_000 });
    const outcomes = await Promise.all(Array.from({ length: 3_000 }, read));
    expect(outcomes.filter(({ kind }) => kind !== 'applied').length).toBe(0);
  });

  test('shares quorum rounds, log entries and audit flushes between its items', async () => {
    await using file = await open(node.auditFile);
    const rounds = vi.spyOn(Raft.prototype, 'readIndex');
    const fileWrites = vi.spyOn(Object.getPrototypeOf(file), 'write');
    onTestFinished(() => void vi.restoreAllMocks());
    const { pendingWrites } = node.server.context;
    // Background jobs add to the counts, and a busy machine divides the handlers between turns.
    // So one batch must show it.
    await waitUntil(async () => {
      vi.clearAllMocks();
      const firstIndex = pendingWrites.appliedIndex;
      const write = (at: number) => client.request('write', `secret/data/${protocol}-${at}`, { data: { at } });
      for (const outcome of await Promise.all(Array.from({ length: 50 }, (_, at) => write(at))))
        requireApplied(outcome);
      const flushes = fileWrites.mock.calls.filter(([bytes]) => String(bytes).includes(`${protocol}-`)).length;
      expect(flushes).toBeGreaterThan(0);
      return rounds.mock.calls.length === 1 && pendingWrites.appliedIndex - firstIndex <= 10 && flushes <= 10;
    }, '50 writes with one quorum round, and at most ten log entries and audit flushes');
  });
});
