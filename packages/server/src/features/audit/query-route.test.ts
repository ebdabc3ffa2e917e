import { randomBytes, randomUUID } from 'node:crypto';
import { createAuditedActionSelector } from '@lockstep/audit/query-trail';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { rootNamespaceView } from '@lockstep/contract/namespace-view';
import { tryEngine } from '@lockstep/contract/try-engine';
import { describe, expect, it } from 'vitest';
import type { ClusterWideAuditSearchRequest } from './cluster-search.ts';
import { createAuditDeviceRoutes } from './device-routes.ts';

describe('an audit search before fact version 6', () => {
  /** Returns the query that the route sends to the members. */
  async function buildQuery(filters: Record<string, string>, namespace = rootNamespaceView) {
    const sent: ClusterWideAuditSearchRequest[] = [];
    const engine = createAuditDeviceRoutes({
      configured: [],
      devices: { try: () => Promise.reject(new Error('the test enables no device')) },
      fingerprint: String,
      newId: randomUUID,
      resolvePath: (_call, _namespace, path) => path.replace('/', '/data/'),
      search: async (_call, request) => ({ data: { count: sent.push(request) } }),
    });
    await tryEngine(engine, { random: randomBytes, factVersion: 5, namespace }).request('read', 'audit-query', filters);
    return { ...sent[0]?.query };
  }

  it.each([
    { role: 'a' },
    { user: 'a' },
    { outcome: 'refused' },
    { remote_address: '127.0.0.1' },
    { request_id: 'a' },
    { host: 'a' },
  ])(
    'refuses %j, which an earlier build would ignore',
    async (filters) => await expect(buildQuery(filters)).rejects.toThrow('lockstep upgrade finish'),
  );

  it('sends the API form of a KV path', async () => {
    expect(await buildQuery({ path: 'secret/web' })).toMatchObject({ path: 'secret/data/web' });
  });

  it('is refused in a namespace', async () => {
    const namespace = { id: NamespaceId('abcde'), path: 'shop/', ancestors: [rootNamespace] };
    await expect(buildQuery({}, namespace)).rejects.toThrow('an audit search in a namespace needs a finished upgrade');
  });

  it('finds all writes on members of both builds', async () => {
    const query = await buildQuery({ operation: 'write' });
    // An earlier build logs every write as `update`, and compares the operation exactly.
    expect(query.operation).toBe('update');
    const select = createAuditedActionSelector(query);
    const client = { displayName: '', role: '', user: '', entity: '', accessor: '', remoteAddress: '' };
    const action = {
      ...client,
      time: '2026-03-01',
      path: 'a',
      requestId: '',
      outcome: 'succeeded',
      error: '',
    } as const;
    const found = ['create', 'update', 'read'].filter((operation) =>
      select({ isRequest: false, action: { ...action, operation }, namespaceIds: [] }),
    );
    expect(found).toEqual(['create', 'update']);
  });
});
