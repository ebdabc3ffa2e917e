import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { identity } from '@lockstep/auth/identity/engine';
import { type Call, createRouteFactory, defineEngine, type Engine, type Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { Secret } from '@lockstep/contract/secret';
import { tryEngine } from '@lockstep/contract/try-engine';
import { createEmptyMemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { pki } from '@lockstep/engine-pki/engine';
import { type CubbyholeFact, cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { cubbyholePrefix } from '@lockstep/engine-system/cubbyhole/keys';
import { policyEngine } from '@lockstep/policy/engine';
import { policyStorageKey } from '@lockstep/policy/keys';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { prepareClusterInitialization } from '@lockstep/server/node/routes/initialize-cluster';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { rootNamespace } from '@lockstep/contract/ids';
import { accessorIndexKey, tokenStorageKey } from '@lockstep/auth/token/keys';
import { clusterMounts, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  openRecordReplayNode,
  type RecordedRequest,
  type RecordReplayNode,
  recordReplayNodeId,
} from '../../support/recorded-node.fixture.ts';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import { waitUntil } from '../../support/wait.ts';
import { hashKey, type MountKey, reservationsPerTenantMax } from '@lockstep/server/apply/reservations';
import { reservationLifetimeMs } from '@lockstep/server/limits';

type Data = NonNullable<RecordedRequest['data']>;

const folder = createTemporaryFolder('lockstep-conflicts-');
let node: RecordReplayNode;
let rootToken: string;
let runCount = 0;
/** Runs once, after the reads of the probe's first run. */
let interrupt: (() => Promise<unknown>) | undefined;

/** Runs after the reads of each run of the probe. */
let onEachRun: (() => Promise<unknown>) | undefined;

const write = (path: string, data: Data = {}, token = rootToken): Promise<Reply> =>
  node.send({ operation: 'write', path, data, token });
const getText = ({ data }: Reply, name: string): string => data?.[name] as string;
const policy = 'path "*" { capabilities = ["create", "read", "update"] }';

const readers = {
  own: (call: Call) => call.state.get(`${cubbyholePrefix(call.caller?.tokenId ?? '')}read`),
  other: (_call: Call, runtime: Runtime) => runtime.state(rootNamespaceMounts.policy).get(policyStorageKey('read')),
  ignored: (_call: Call, runtime: Runtime) =>
    ignoreConflicts(runtime.state(rootNamespaceMounts.policy), 'a test').get(policyStorageKey('read')),
  nothing: () => undefined,
  impossible: () => undefined,
};

/**
 * A mount whose handlers read a key after an `await`. Only `impossible` states an expectation, and its reads record no
 * fact.
 */
function createProbeMount(runtime: Runtime): Runtime['features']['mounts'] {
  const fact = { type: 'valueStored', tokenId: 'probe', path: 'written', value: Buffer.from('{}') } as const;
  const routes = (['read', 'write', 'delete'] as const).map((operation) =>
    createRouteFactory<CubbyholeFact>()({
      operation,
      path: ':reader',
      summary: 'Read a key',
      isPriority: operation === 'delete',
      fields: { reader: textField({ description: 'Name of the reader', required: true }) },
      handle: async (call, { reader }) => {
        await setImmediate();
        readers[reader as keyof typeof readers](call, runtime);
        if (++runCount === 1) await interrupt?.();
        await onEachRun?.();
        const expects = reader === 'impossible' ? [{ kind: 'unchanged', key: 'missing', version: 1 } as const] : [];
        return { facts: operation === 'read' ? [] : [fact], expects, reply: {} };
      },
    }),
  );
  const engine = defineEngine({
    kind: 'probe',
    description: '',
    facts: cubbyholeFacts,
    routes,
    apply: () => undefined,
  });
  return [{ path: 'probe/', id: rootNamespaceMounts.cubbyhole, engine }];
}

beforeAll(async () => {
  const clusterId = 'conflicts';
  const staticKey = randomBytes(32);
  const startMs = Date.now();
  const bootstrap = await prepareClusterInitialization({
    clusterId,
    seals: [{ kind: 'auto', seal: createStaticSeal({ key: new Secret(Buffer.from(staticKey)), random: randomBytes }) }],
    nowMs: startMs,
    random: randomBytes,
    signal: new AbortController().signal,
  });
  rootToken = bootstrap.rootToken.revealText();
  const membership = { voters: [recordReplayNodeId], votersOutgoing: [], learners: [], learnersNext: [] };
  const image = createEmptyMemoryLogImage({ ...membership, autoLeave: false });
  const directory = folder.path;
  node = await openRecordReplayNode({ directory, clusterId, staticKey, image, startMs, mounts: createProbeMount });
  node.consensus.proposeControl(bootstrap.controlEntry, () => undefined);
  await waitUntil(() => !node.sealController.isSealed && node.state.appliedIndex > 1, 'the node is initialized');
  await write('sys/policies/acl/client', { policy });
  for (const type of ['pki', 'kv-v2', 'kv', 'transit', 'ssh']) await write(`sys/mounts/${type}`, { type });
  for (const type of ['approle', 'userpass']) await write(`sys/auth/${type}`, { type });
  await write('auth/approle/role/web', { token_policies: ['client'] });
});

afterAll(async () => {
  await node.close();
  folder.remove();
});

async function createSecretId(data: Data = {}): Promise<Data> {
  const role = await node.send({ operation: 'read', path: 'auth/approle/role/web/role-id', token: rootToken });
  const issued = await write('auth/approle/role/web/secret-id', data);
  return { role_id: getText(role, 'role_id'), secret_id: getText(issued, 'secret_id') };
}

const logIn = async (credentials: Data) => (await write('auth/approle/login', credentials, '')).auth!;

function findTokenKey(accessor: string): MountKey {
  const mount = clusterMounts.token;
  const id = node.runtime.state(mount).get(accessorIndexKey(rootNamespace, accessor))!;
  return { mount, key: tokenStorageKey(Buffer.from(id).toString()) };
}

describe('a handler that states no expectation', () => {
  const writePolicy = (name: string) => () => write(`sys/policies/acl/${name}`, { policy });

  async function countRuns(request: Omit<RecordedRequest, 'data'>, change: () => Promise<unknown>): Promise<number> {
    runCount = 0;
    interrupt = change;
    await node.send({ token: rootToken, ...request });
    return runCount;
  }

  test.each([
    ['runs again if a key of its mount changes', 'write', 'own', () => write('cubbyhole/read', { a: 1 }), 2],
    ['runs again if a key of another mount changes', 'write', 'other', writePolicy('read'), 2],
    ['runs once if a key changes that it did not read', 'write', 'other', writePolicy('unread'), 1],
    ['runs once if it ignores the conflict', 'write', 'ignored', writePolicy('read'), 1],
    ['runs once if it records nothing', 'read', 'other', writePolicy('read'), 1],
  ] as const)('%s', async (_name, operation, reader, change, expected) => {
    expect(await countRuns({ operation, path: `probe/${reader}` }, change)).toBe(expected);
  });

  test.each([
    ['withdraws a refusal if a key that it read has changed', 'read', 'invalid-input', 2],
    ['keeps a refusal if its reads are current', 'unread', 'invalid-input', 'invalid-input'],
    ['keeps the failure of an external system', 'read', 'unavailable', 'unavailable'],
  ] as const)('%s', async (_name, changed, code, expected) => {
    const refuse = async () => {
      await node.runtime.withoutTracking(writePolicy(changed));
      throw new LockstepError(code, code);
    };
    const result = await countRuns({ operation: 'write', path: 'probe/other' }, refuse).catch(String);
    expect(result).toEqual(typeof expected === 'number' ? expected : expect.stringContaining(expected));
  });

  test('keeps a refusal that follows a write of its own', async () => {
    const refuse = async () => {
      await writePolicy('read')();
      throw new LockstepError('invalid-input', 'refused');
    };
    await expect(countRuns({ operation: 'write', path: 'probe/other' }, refuse)).rejects.toThrow('refused');
  });

  test("depends on its caller's policies and entity, but not on the mount table, a renewal or a login", async () => {
    const { clientToken: token, entityId } = await logIn(await createSecretId());
    const count = (change: () => Promise<unknown>) =>
      countRuns({ operation: 'write', path: 'probe/nothing', token }, change);
    expect(await count(writePolicy('client'))).toBe(2);
    expect(await count(() => write(`identity/entity/id/${entityId}`, { metadata: { a: 'b' } }))).toBe(2);
    expect(await count(() => write('sys/mounts/another', { type: 'kv' }))).toBe(1);
    expect(await count(() => write('auth/token/renew-self', {}, token))).toBe(1);
    expect(await count(async () => await logIn(await createSecretId({ metadata: '{"a":"b"}' })))).toBe(1);
    await expect(count(() => write('auth/token/revoke', { token }))).rejects.toThrow('permission denied');
  });
});

describe('a request that keeps conflicting', () => {
  const writePolicy = () => write('sys/policies/acl/read', { policy });
  const listReservations = () => node.runtime.conflicts.reservations.read().reservations;
  const keyHashes = [hashKey({ mount: rootNamespaceMounts.policy, key: policyStorageKey('read') })];

  function interruptEachRun(change: typeof onEachRun): void {
    runCount = 0;
    interrupt = undefined;
    onEachRun = change;
    onTestFinished(() => {
      onEachRun = undefined;
    });
  }

  test('commits although its handler is slower than every competitor, and then lets them commit', async () => {
    const competitors: Promise<Reply>[] = [];
    interruptEachRun(async () => {
      competitors.push(writePolicy());
      await (listReservations().length === 0 ? competitors.at(-1) : write('kv/unrelated', { a: 1 }));
    });
    await write('probe/other');
    expect(runCount).toBe(3);
    await Promise.all(competitors);
    await expect.poll(listReservations).toEqual([]);
  });

  test('gives up if its expectation fails without any competitor', async () => {
    interruptEachRun(undefined);
    await expect(write('probe/impossible')).rejects.toThrow('nothing was changed');
    expect(runCount).toBe(9);
  });

  test("is delayed by a failed node's reservation only until that expires, and a deletion not at all", async () => {
    await writePolicy();
    await node.runtime.conflicts.reservations.reserve({ holder: 'failed', tenant: 'root', keyHashes });
    await node.send({ operation: 'delete', path: 'sys/policies/acl/read', token: rootToken });
    const delayed = writePolicy();
    await write('kv/unrelated', { a: 1 });
    expect(readers.other(undefined as never, node.runtime)).toBeUndefined();
    node.clock.advance(reservationLifetimeMs);
    await write('kv/unrelated', { a: 1 });
    await delayed;
    expect(listReservations()).toEqual([]);
  });

  describe('and waits in a queue', () => {
    /** Starts `count` renewals of a new token, which wait until the test ends. Returns the errors so far. */
    async function queueRenewals(count: number, signal = new AbortController().signal): Promise<readonly unknown[]> {
      const { clientToken: token, accessor } = await logIn(await createSecretId());
      const { promise: ended, resolve: end } = Promise.withResolvers<void>();
      const address = { tenant: rootNamespace, route: 'write renew-self', ...findTokenKey(accessor) };
      node.runtime.conflicts.add(address, { keyHashes: [], isRepeat: false, start: () => ended, fail: () => end() });
      const errors: unknown[] = [];
      const request = { operation: 'write', path: 'auth/token/renew-self', token } as const;
      const renewals = Array.from({ length: count }, () =>
        node.send({ ...request, signal: AbortSignal.any([signal]) }).catch((error) => errors.push(error)),
      );
      onTestFinished(async () => {
        end();
        await Promise.all(renewals);
      });
      await write('kv/unrelated', { a: 1 });
      return errors;
    }

    // A listener's memory limit counts only the requests of open connections.
    test('leaves it when its client disconnects, even if it has priority', async () => {
      const client = new AbortController();
      const errors = await queueRenewals(32, client.signal);
      client.abort();
      await expect.poll(() => errors.length, { timeout: 3_000 }).toBeGreaterThan(16);
    });

    // The deletions of different services compete for one key.
    test('stays after a disconnect if it revokes access, up to a limit', async () => {
      const { promise: ended, resolve: end } = Promise.withResolvers<void>();
      const key = { mount: rootNamespaceMounts.policy, key: policyStorageKey('read') };
      const address = { tenant: rootNamespace, route: 'delete :reader', ...key };
      node.runtime.conflicts.add(address, { keyHashes: [], isRepeat: false, start: () => ended, fail: () => end() });
      interruptEachRun(writePolicy);
      const clients = Array.from({ length: 70 }, () => new AbortController());
      const results = Promise.allSettled(
        clients.map(({ signal }) => node.send({ operation: 'delete', path: 'probe/other', token: rootToken, signal })),
      );
      await expect.poll(() => node.runtime.conflicts.countWaiting(address)).toBe(clients.length);
      onEachRun = undefined;
      for (const client of clients) client.abort();
      end();
      expect((await results).filter(({ status }) => status === 'fulfilled')).toHaveLength(64);
      await expect.poll(listReservations).toEqual([]);
    });

    test("is not refused because of another client's long queue", async () => {
      const { promise: ended, resolve: end } = Promise.withResolvers<void>();
      onTestFinished(() => end());
      const address = { tenant: rootNamespace, route: 'flood', mount: clusterMounts.token, key: 'flood' };
      for (let count = 0; count < 3_000; count++)
        node.runtime.conflicts.add(address, { keyHashes: [], isRepeat: false, start: () => ended, fail: () => end() });
      await write('transit/keys/rotated');
      await Promise.all(Array.from({ length: 10 }, () => write('transit/keys/rotated/rotate')));
    });
  });

  test("gets a reservation although another tenant's are at their limit", async () => {
    const reserve = (holder: string, tenant: string) =>
      node.runtime.conflicts.reservations.reserve({ holder, tenant, keyHashes: ['a'] });
    const sequences = await Promise.all(Array.from({ length: 200 }, (_, at) => reserve(`h${at}`, 'greedy')));
    expect(sequences.filter((sequence) => sequence !== undefined)).toHaveLength(reservationsPerTenantMax);
    expect(await reserve('modest', 'other')).toBeDefined();
    node.clock.advance(reservationLifetimeMs);
  });
});

describe('an idempotent retry of a login', () => {
  const send = async (data: Data) =>
    (await node.send({ operation: 'write', path: 'auth/approle/login', data, idempotencyKey: 'a'.repeat(32) })).auth!;
  const lookUp = (token: string) => node.send({ operation: 'read', path: 'auth/token/lookup-self', token });

  test('replaces the earlier token after a conflict on another key', async () => {
    const credentials = await createSecretId();
    const earlier = await send(credentials);
    const reserve = (keyHashes: readonly string[]) =>
      node.runtime.conflicts.reservations.reserve({ holder: 'other', tenant: rootNamespace, keyHashes });
    await reserve([hashKey(findTokenKey(earlier.accessor))]);
    const { appliedIndex } = node.state;
    const retry = send(credentials);
    await waitUntil(() => node.state.appliedIndex > appliedIndex, 'the first attempt has conflicted');
    await lookUp(earlier.clientToken);
    await reserve([]);
    await lookUp((await retry).clientToken);
    await expect(lookUp(earlier.clientToken)).rejects.toThrow('permission denied');
  });

  test('does not replace the token of a concurrent request with the same key', async () => {
    const credentials = await createSecretId();
    for (const _round of ['without a record', 'with a record']) {
      const results = await Promise.allSettled(Array.from({ length: 8 }, () => send(credentials)));
      const tokens = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value.clientToken] : []));
      expect(tokens).toHaveLength(1);
      await lookUp(tokens[0]!);
    }
  });
});

describe('64 concurrent clients see no contention', () => {
  const runAll = <T>(run: (index: number) => Promise<T>): Promise<T[]> =>
    Promise.all(Array.from({ length: 64 }, (_, index) => run(index)));
  let token: string;
  let publicKey: string;
  let memberId: string;

  beforeAll(async () => {
    token = (await logIn(await createSecretId())).clientToken;
    await write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '48h' });
    await write('pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    await write('pki/roles/leased', { allow_any_name: true, key_type: 'ec', ttl: '1h', generate_lease: true });
    await write('sys/quotas/lease-count/all', { max_leases: 1_000 });
    await write('auth/token/roles/web', { allowed_entity_aliases: ['*'] });
    memberId = getText(await write('identity/entity'), 'id');
    publicKey = getText(await write('ssh/config/ca', { key_type: 'ed25519' }), 'public_key');
    await write('ssh/roles/web', { key_type: 'ca', allow_user_certificates: true, allowed_users: '*' });
  });

  test.each<[string, (index: number) => [string, Data]]>([
    ['certificates', () => ['pki/issue/web', { common_name: 'a.example.com' }]],
    ['certificates with leases', () => ['pki/issue/leased', { common_name: 'a.example.com' }]],
    ['distinct secrets', (index) => [`kv-v2/data/${index}`, { data: { index } }]],
    ['one secret', (index) => ['kv-v2/data/shared', { data: { index } }]],
    ['the metadata of one secret', (index) => ['kv-v2/metadata/shared', { max_versions: index }]],
    ['one unversioned secret', (index) => ['kv/shared', { index }]],
    ['one cubbyhole value', (index) => ['cubbyhole/shared', { index }]],
    ['one policy', () => ['sys/policies/acl/shared', { policy }]],
    ['distinct policies', (index) => [`sys/policies/acl/p${index}`, { policy }]],
    ['distinct entities', (index) => ['identity/entity', { name: `e${index}` }]],
    [
      'groups with the same member',
      (index) => ['identity/group', { name: `g${index}`, member_entity_ids: [memberId] }],
    ],
    ['distinct namespaces', (index) => [`sys/namespaces/n${index}`, {}]],
    ['secret IDs', () => ['auth/approle/role/web/secret-id', {}]],
    ['tokens', () => ['auth/token/create', {}]],
    ['tokens of a role', () => ['auth/token/create/web', {}]],
    ['tokens with new entities', (index) => ['auth/token/create/web', { entity_alias: `a${index}` }]],
    ['tokens with one new entity', () => ['auth/token/create/web', { entity_alias: 'shared' }]],
    ['ciphertexts of a new key', () => ['transit/encrypt/shared', { plaintext: 'YQ==' }]],
    ['SSH certificates', () => ['ssh/sign/web', { public_key: publicKey, valid_principals: 'a' }]],
  ])('when they write %s', async (_name, build) => {
    await expect(runAll((index) => write(...build(index), token))).resolves.toHaveLength(64);
  });

  test('when they share a token with exactly 64 uses', async () => {
    const limited = (await write('auth/token/create', { policies: ['client'], num_uses: 64 })).auth!.clientToken;
    await runAll((index) => write('kv/shared', { index }, limited));
    await expect(write('kv/shared', { a: 1 }, limited)).rejects.toThrow('permission denied');
  });

  test.each([0, 64])('when they share a secret ID with num_uses=%i', async (num_uses) => {
    const credentials = await createSecretId({ num_uses });
    await expect(runAll(() => logIn(credentials))).resolves.toHaveLength(64);
  });

  test("when each login rewrites their alias's metadata", async () => {
    const credentials = await runAll((index) => createSecretId({ metadata: `{"host":"${index}"}` }));
    const logins = await Promise.all(credentials.map(logIn));
    expect(new Set(logins.map(({ entityId }) => entityId)).size).toBe(1);
  });

  test('when they log in as one user, or give a wrong password', async () => {
    const logInWith = (password: string) => write('auth/userpass/login/anna', { password }, '');
    await write('auth/userpass/users/anna', { password: 'right' });
    await logInWith('right');
    await expect(runAll(() => logInWith('right'))).resolves.toHaveLength(64);
    await Promise.all(Array.from({ length: 12 }, () => expect(logInWith('wrong')).rejects.toThrow('invalid username')));
  });
});

test.each<[string, Engine, Data]>([
  ['policies/acl/busy', policyEngine, { policy }],
  ['policies/password/busy', policyEngine, { policy: 'length = 20\nrule "charset" { charset = "abc" }' }],
  ['entity/name/busy', identity, {}],
  ['group/name/busy', identity, {}],
  ['roles/busy', pki, {}],
])('a client that keeps updating %s cannot prevent its deletion', async (path, engine, data) => {
  const harness = tryEngine(engine, { random: randomBytes });
  await harness.request('write', path, data);
  const deletion = await harness.decide('delete', path);
  await harness.request('write', path, data);
  expect(harness.record(deletion).kind).toBe('applied');
  expect((await harness.decide('delete', path)).facts ?? []).toEqual([]);
});
